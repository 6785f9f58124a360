// State of the live tail: a topic's latest messages, newest first, and their rates.
import type { TailedMessage, TopicTail } from '../api/types'

export type Tail = {
  rows: TailedMessage[]
  shown: number // messages per second in the last response
  stored: number // messages stored per second, including those not shown
}

export const emptyTail: Tail = { rows: [], shown: 0, stored: 0 }
export const maxRows = 500

export const rowKey = (m: TailedMessage) => `${m.brokerGroup}/${m.queueId}/${m.queueOffset}`

/**
 * Adds a response that arrived `seconds` after the previous one. Pass 0 for the first, which has no
 * rate.
 */
export function appendTail(tail: Tail, response: TopicTail, seconds: number): Tail {
  const per = (n: number) => (seconds > 0 ? n / Math.max(seconds, 0.1) : 0)
  const shown = per(response.messages.length)
  const stored = seconds > 0 ? per(response.stored) : 0
  // Keep the same rows array, to avoid a re-render.
  if (response.messages.length === 0) return { ...tail, shown, stored }
  return { rows: [...response.messages.toReversed(), ...tail.rows].slice(0, maxRows), shown, stored }
}
