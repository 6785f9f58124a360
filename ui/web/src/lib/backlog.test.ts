import { expect, it } from 'vitest'
import type { Group, Overview, Topic } from '../api/types'
import { isBehind, isUnconsumed, unconsumedTopicCount } from './backlog'

const now = 1_000_000
const group = (name: string, lagMessages: number, seconds: number, online = true) =>
  ({ name, lagMessages, online, oldestWaitingAt: now - seconds * 1000 }) as Group

it('a group is behind if its backlog is old or large, or it is offline', () => {
  const worst = [
    group('many', 5000, 20),
    group('few', 40, 20),
    group('slow', 40, 61),
    group('gone', 1, 1, false),
    group('fast', 5000, 5),
  ]
  expect(worst.filter((g) => isBehind(g, now)).map((g) => g.name)).toEqual(['many', 'slow', 'gone'])
})

it('counts unconsumed topics, including those not listed', () => {
  expect(unconsumedTopicCount({ unread: ['a', 'b'], unreadTopics: 12, topics: 27 } as unknown as Overview)).toBe(12)
  expect(unconsumedTopicCount({ unread: ['a', 'b'], topics: 27 } as unknown as Overview)).toBe(2)
})

it('a topic with messages and no group is unconsumed', () => {
  const topic = (name: string, messages: number, groups: string[] = [], system = false) =>
    ({ name, messages, groups, system }) as Topic
  expect(
    [
      topic('audit', 3),
      topic('empty', 0),
      topic('orders', 3, ['billing']),
      topic('RMQ_SYS_TRACE_TOPIC', 3, [], true),
      topic('%DLQ%billing', 3),
      topic('%RETRY%billing', 3),
    ]
      .filter(isUnconsumed)
      .map((x) => x.name),
  ).toEqual(['audit'])
})
