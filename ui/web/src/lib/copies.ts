// Helpers for the stored copies of a message. Scheduling, retries, transactions and dead-lettering
// each store a new copy under the same ID.
import type { Message } from '../api/types'

export const parked = (m: Message) => m.timing === 'parked' || m.timing === 'rolled'
export const half = (m: Message) => m.timing === 'half'
export const discarded = (m: Message) => m.timing === 'discarded'
export const fired = (m: Message) => m.timing === 'fired'

/** Reports whether a copy is in an internal topic, where consumers cannot see it. */
export const hidden = (m: Message) => parked(m) || half(m) || discarded(m)

/** Returns the topic that a copy is in, or the topic it will be moved to. */
export const destination = (m: Message) => (hidden(m) ? m.realTopic : m.topic)

/** Returns the topic that the producer sent the message to. */
export const userTopic = (m: Message) => m.originTopic || destination(m)

/**
 * Returns the group that a retry or dead letter belongs to, or an empty string for other copies.
 */
export function ownerOf(m: Message): string {
  if (m.popGroup) return m.popGroup
  const to = destination(m)
  return to.startsWith('%RETRY%') ? to.slice(7) : to.startsWith('%DLQ%') ? to.slice(5) : ''
}

export const dead = (m: Message) => m.topic.startsWith('%DLQ%')

export const lateMicros = (m: Message) => (fired(m) ? Math.max(0, m.appendedMicros - m.dueMicros) : 0)

const sameWait = (a: Message, b: Message) => destination(a) === destination(b) && a.reconsumeTimes === b.reconsumeTimes && a.broker === b.broker

/** Returns the copy created from a pending scheduled copy when it came due or was rescheduled. */
export const successor = (m: Message, copies: Message[]) => copies.find((c) => c.position > m.position && sameWait(m, c) && (fired(c) || c.timing === 'rolled'))

/** One list row per message: the representative copy, plus the other copies in the list. */
export type Folded = Message & { others?: Message[] }

/**
 * Picks the copy that represents a message: the earliest one visible to consumers, or else the
 * latest.
 */
function stands(copies: Message[]): Message {
  const old = [...copies].sort((a, b) => a.appendedMicros - b.appendedMicros || a.position - b.position)
  return old.find((m) => !hidden(m)) ?? old.at(-1)!
}

/** Collapses the copies of each message into one row, preserving order. */
export function fold(messages: Message[]): Folded[] {
  const byId = new Map<string, Message[]>()
  for (const m of messages) {
    const copies = byId.get(m.id)
    if (copies) copies.push(m)
    else byId.set(m.id, [m])
  }
  if (byId.size === messages.length) return messages
  const rows = new Map([...byId.values()].map((copies) => [stands(copies), copies]))
  return messages.filter((m) => rows.has(m)).map((m) => (rows.get(m)!.length > 1 ? { ...m, others: rows.get(m)!.filter((x) => x !== m) } : m))
}

/**
 * Summarizes a row's other copies. A retry can be stored twice (while delayed and when due) but
 * counts once.
 */
export function othersOf(m: Folded) {
  const others = m.others ?? []
  const retry = (x: Message) => (ownerOf(x) && !dead(x) ? [`${ownerOf(x)} ${x.reconsumeTimes} ${x.resentFrom}`] : [])
  const own = retry(m)
  const retries = new Set(others.flatMap(retry).filter((x) => !own.includes(x))).size
  return { retries, dead: [...new Set(others.filter(dead).map(ownerOf))], again: others.filter((x) => !ownerOf(x) && !hidden(x)).length }
}
