import { expect, it } from 'vitest'
import type { MessageLifecycle, ResendResult } from '../api/types'
import { awaitCanary, canaryOutcome, canaryTimeoutMillis } from './canary'

const resent = { broker: 'a', offset: 1, outcome: 'resent', at: 5000 } as ResendResult
const lifecycle = (state: string, copy = true) =>
  ({
    life: {
      messages: copy
        ? [{ resentFrom: 'X', appendedMicros: 5_000_000 }]
        : [{ resentFrom: '', appendedMicros: 5_000_000 }],
    },
    verdicts: [
      { group: 'billing', state },
      { group: 'audit', state: 'consumed' },
    ],
  }) as unknown as MessageLifecycle

it('returns the outcome of the resent copy, not of the original', () => {
  expect(canaryOutcome(lifecycle('dead', false), 'billing', resent)).toBeUndefined()
  expect(canaryOutcome(lifecycle('dead'), 'billing', resent)).toBe('failed')
  expect(canaryOutcome(lifecycle('retrying'), 'billing', resent)).toBe('failed')
  expect(canaryOutcome(lifecycle('waiting'), 'billing', resent)).toBeUndefined()
  expect(canaryOutcome(lifecycle('consumed'), 'billing', resent)).toBe('consumed')
})

it('polls through failures until the timeout', async () => {
  const responses = [
    () => Promise.reject(new Error('gone')),
    async () => lifecycle('delivered'),
    async () => lifecycle('consumed'),
  ]
  expect(
    await awaitCanary(
      () => responses.shift()!(),
      'billing',
      resent,
      async () => {},
      () => false,
    ),
  ).toBe('consumed')
  let waited = 0
  expect(
    await awaitCanary(
      async () => lifecycle('waiting'),
      'billing',
      resent,
      async (ms) => void (waited += ms),
      () => false,
    ),
  ).toBe('silent')
  expect(waited).toBeGreaterThanOrEqual(canaryTimeoutMillis)
})
