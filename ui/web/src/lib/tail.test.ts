import { describe, expect, it } from 'vitest'
import type { TailedMessage } from '../api/types'
import { appendTail, maxRows, rowKey, emptyTail } from './tail'

const line = (queueOffset: number): TailedMessage => ({
  id: 'm' + queueOffset,
  brokerGroup: 'broker-a',
  queueId: 0,
  queueOffset,
  storedAt: queueOffset,
  keys: [],
  bytes: 1,
  kind: 'text',
  text: 'x',
})
const lines = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => line(from + i))

describe('tail', () => {
  it('lists the newest first, with rates since the previous response', () => {
    const first = appendTail(emptyTail, { stored: 0, messages: lines(0, 3), next: '3' }, 0)
    expect(first.rows.map((m) => m.queueOffset)).toEqual([2, 1, 0])
    expect([first.shown, first.stored]).toEqual([0, 0])
    const busy = appendTail(first, { stored: 6200, messages: lines(6003, 6203), next: '6203' }, 2)
    expect([busy.shown, busy.stored]).toEqual([100, 3100])
    expect(busy.rows.slice(0, 2).map(rowKey)).toEqual(['broker-a/0/6202', 'broker-a/0/6201'])
    expect(busy.rows).toHaveLength(203)
  })
  it('keeps its rows after an empty response, and limits their number', () => {
    const some = appendTail(emptyTail, { stored: 900, messages: lines(0, 900), next: '900' }, 1)
    expect(some.rows).toHaveLength(maxRows)
    const still = appendTail(some, { stored: 0, messages: [], next: '900' }, 1)
    expect(still.rows).toBe(some.rows)
    expect(still.stored).toBe(0)
  })
})
