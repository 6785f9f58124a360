import { expect, it } from 'vitest'
import type { QueueAssignment } from '../api/types'
import { bars, assignColors, mostRelevantQueues } from './assignment'

const queue = (queueId: number, changes: number, spans: [string, number, number][]): QueueAssignment => ({
  queue: { broker: 'a', topic: 'orders', queueId },
  lagMessages: 0,
  changes,
  spans: spans.map(([client, from, to]) => ({
    client,
    fromMicros: from * 1000,
    toMicros: to * 1000,
    waiting: client ? 0 : 5,
  })),
})

it('places spans within the range', () => {
  const at = bars(
    queue(0, 1, [
      ['a', -50, 25],
      ['', 25, 50],
      ['b', 99.99, 100],
      ['c', 200, 300],
    ]),
    0,
    100,
  )
  expect(at.map((b) => [b.client, b.left, b.width])).toEqual([
    ['a', 0, 25],
    ['', 25, 25],
    ['b', 99.7, 0.3],
  ])
})

it('shows queues with gaps before those that changed', () => {
  const all = [queue(0, 0, [['a', 0, 1]]), queue(1, 9, [['a', 0, 1]]), queue(2, 1, [['', 0, 1]])]
  expect(mostRelevantQueues(all, 2).map((q) => q.queue.queueId)).toEqual([1, 2])
  expect(mostRelevantQueues(all, 3)).toEqual(all)
})

it('assigns each consumer a color', () => {
  expect([
    ...assignColors([
      queue(0, 1, [
        ['b', 0, 1],
        ['', 1, 2],
        ['a', 2, 3],
      ]),
    ]),
  ]).toEqual([
    ['a', 0],
    ['b', 1],
  ])
})
