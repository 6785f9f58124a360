import { describe, expect, it } from 'vitest'
import type { Message } from '../api/types'
import { collapseCopies, summarizeCopies } from './copies'

const copy = (id: string, at: number, more: Partial<Message> = {}) =>
  ({
    id,
    topic: 'orders',
    timing: '',
    popGroup: '',
    resentFrom: '',
    realTopic: '',
    reconsumeTimes: 0,
    appendedMicros: at,
    position: at,
    ...more,
  }) as Message
const retry = (id: string, at: number, n: number) => copy(id, at, { topic: '%RETRY%g', reconsumeTimes: n })
const delayedRetry = (id: string, at: number, n: number) =>
  copy(id, at, { topic: 'SCHEDULE_TOPIC_XXXX', timing: 'parked', realTopic: '%RETRY%g', reconsumeTimes: n })
const deadLetter = (id: string, at: number) => copy(id, at, { topic: '%DLQ%g', reconsumeTimes: 2 })

describe('the copies of a message', () => {
  it('collapse into the row of the first stored copy', () => {
    const rows = collapseCopies([
      retry('a', 9, 1),
      copy('c', 8),
      delayedRetry('a', 7, 1),
      retry('b', 6, 1),
      copy('b', 5),
      copy('a', 4),
    ])
    expect(rows.map((m) => [m.id, m.appendedMicros, m.others?.length])).toEqual([
      ['c', 8, undefined],
      ['b', 5, 1],
      ['a', 4, 2],
    ])
  })
  it('find their row when older ones are loaded', () => {
    const newest = [retry('a', 9, 1), copy('b', 8)]
    expect(collapseCopies(newest).map((m) => m.appendedMicros)).toEqual([9, 8])
    expect(collapseCopies([...newest, copy('a', 4)]).map((m) => m.appendedMicros)).toEqual([8, 4])
  })
  it('leave a list without any as it is', () => {
    const all = [copy('b', 2), copy('a', 1)]
    expect(collapseCopies(all)).toBe(all)
  })
  it('are counted by kind', () => {
    const [row] = collapseCopies([
      deadLetter('a', 9),
      retry('a', 8, 2),
      delayedRetry('a', 7, 2),
      retry('a', 6, 1),
      delayedRetry('a', 5, 1),
      copy('a', 4),
    ])
    expect(summarizeCopies(row)).toEqual({ retries: 2, dead: ['g'], duplicates: 0 })
    const [sentTwice] = collapseCopies([copy('a', 9), copy('a', 8)])
    expect(summarizeCopies(sentTwice)).toEqual({ retries: 0, dead: [], duplicates: 1 })
  })
  it('prefer a delivered copy to a pending one', () => {
    const scheduled = [
      copy('a', 9, { timing: 'fired' }),
      copy('a', 4, { topic: 'rmq_sys_wheel_timer', timing: 'parked', realTopic: 'orders' }),
    ]
    expect(collapseCopies(scheduled).map((m) => [m.timing, summarizeCopies(m)])).toEqual([
      ['fired', { retries: 0, dead: [], duplicates: 0 }],
    ])
    const rolled = [copy('a', 9, { timing: 'rolled' }), copy('a', 4, { timing: 'parked' })]
    expect(collapseCopies(rolled).map((m) => m.timing)).toEqual(['rolled'])
  })
})
