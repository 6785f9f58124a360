import { describe, expect, it } from 'vitest'
import type { DeadLetter, ResendResult } from '../api/types'
import { batchSize, collect, maxPerRun, resendInBatches, tally } from './batches'

const refs = (n: number) => Array.from({ length: n }, (_, offset) => ({ broker: 'a', offset }))
const result = (offset: number, outcome = 'resent'): ResendResult => ({
  broker: 'a',
  offset,
  outcome,
  why: '',
  at: 1,
  topic: '',
  copyPosition: 2,
})
const never = () => false

describe('resending in batches', () => {
  it('sends everything within the batch limit, and reports progress', async () => {
    const sizes: number[] = []
    const progress: number[] = []
    const out = await resendInBatches(
      refs(250),
      async (b) => (sizes.push(b.length), b.map((r) => result(r.offset))),
      (p) => progress.push(p.done),
      never,
    )
    expect(sizes).toEqual([batchSize, batchSize, 50])
    expect(progress).toEqual([100, 200, 250])
    expect(out.map((o) => o.offset)).toEqual(refs(250).map((r) => r.offset))
  })
  it('retries dead letters that were not attempted', async () => {
    let calls = 0
    const out = await resendInBatches(
      refs(3),
      async (b) => (calls++, b.map((r, i) => result(r.offset, i === 0 ? 'resent' : 'not-tried'))),
      () => {},
      never,
    )
    expect(calls).toBe(3)
    expect(tally(out)).toEqual([{ outcome: 'resent', n: 3 }])
  })
  it('stops when the broker makes no progress', async () => {
    const out = await resendInBatches(
      refs(2),
      async (b) => b.map((r) => result(r.offset, 'not-tried')),
      () => {},
      never,
    )
    expect(tally(out)).toEqual([{ outcome: 'not-tried', n: 2 }])
  })
  it('stops between batches, and reports the rest as not attempted', async () => {
    let sent = 0
    const out = await resendInBatches(
      refs(250),
      async (b) => ((sent += b.length), b.map((r) => result(r.offset))),
      () => {},
      () => sent >= 100,
    )
    expect(tally(out)).toEqual([
      { outcome: 'resent', n: 100 },
      { outcome: 'not-tried', n: 150 },
    ])
  })
  it('respects the rate limit', async () => {
    const waits: number[] = []
    const sizes: number[] = []
    await resendInBatches(
      refs(25),
      async (b) => (sizes.push(b.length), b.map((r) => result(r.offset))),
      () => {},
      never,
      { perSecond: 10, failures: 0, wait: async (ms) => void waits.push(ms) },
    )
    expect([sizes, waits]).toEqual([
      [10, 10, 5],
      [1000, 1000],
    ])
  })
  it('stops at the failure limit', async () => {
    const out = await resendInBatches(
      refs(300),
      async (b) => b.map((r) => result(r.offset, r.offset % 50 === 0 ? 'refused' : 'resent')),
      () => {},
      never,
      { perSecond: 0, failures: 2, wait: async () => {} },
    )
    expect(tally(out)).toEqual([
      { outcome: 'resent', n: 98 },
      { outcome: 'refused', n: 2 },
      { outcome: 'not-tried', n: 200 },
    ])
  })
  it('reports a failed request’s batch as unknown, and stops', async () => {
    let sent = 0
    const out = await resendInBatches(
      refs(250),
      async (b) => {
        if (sent++ === 1) throw new Error('reset')
        return b.map((r) => result(r.offset))
      },
      () => {},
      never,
    )
    expect(sent).toBe(2)
    expect(tally(out)).toEqual([
      { outcome: 'resent', n: 100 },
      { outcome: 'unknown', n: 100 },
      { outcome: 'not-tried', n: 50 },
    ])
  })
})

it('collects pages up to the limit of a run', async () => {
  const pages = (all: number) => async (before?: string) => {
    const from = Number(before ?? 0)
    const to = Math.min(all, from + 1000)
    return { total: all, scanned: 1000, letters: refs(to - from) as DeadLetter[], next: to < all ? String(to) : '' }
  }
  expect(await collect(pages(1500), never)).toMatchObject({ more: false, found: { length: 1500 } })
  expect(await collect(pages(maxPerRun), never)).toMatchObject({ more: false, found: { length: maxPerRun } })
  expect(await collect(pages(maxPerRun + 1), never)).toMatchObject({ more: true, found: { length: maxPerRun } })
})
