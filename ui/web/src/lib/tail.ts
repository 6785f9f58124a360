// What a topic got lately: the newest first, and how much of it is not shown.
import type { TailedLine, TopicTail } from '../api/types'

export type Tail = {
  rows: TailedLine[]
  shown: number // messages per second of the last answer
  stored: number // per second, shown or not
}

export const nothing: Tail = { rows: [], shown: 0, stored: 0 }
export const kept = 500

export const lineKey = (m: TailedLine) => `${m.brokerGroup}/${m.queueId}/${m.queueOffset}`

/** Adds an answer that came so many seconds after the one before it; the first one tells of no rate. */
export function add(tail: Tail, got: TopicTail, seconds: number): Tail {
  const per = (n: number) => (seconds > 0 ? n / Math.max(seconds, 0.1) : 0)
  const shown = per(got.messages.length)
  const stored = seconds > 0 ? per(got.stored) : 0
  if (got.messages.length === 0) return { ...tail, shown, stored } // the rows keep their identity
  return { rows: [...got.messages.toReversed(), ...tail.rows].slice(0, kept), shown, stored }
}
