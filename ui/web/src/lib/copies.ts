// The stored copies of one message: which topic people know it by, whose retry it is, and what came of what waits. Pure.
import type { Message } from '../api/types'

export const parked = (m: Message) => m.timing === 'parked' || m.timing === 'rolled'
export const half = (m: Message) => m.timing === 'half'
export const discarded = (m: Message) => m.timing === 'discarded'
export const fired = (m: Message) => m.timing === 'fired'

/** A copy stands in a topic of the broker's own; no group is handed it there. */
export const hidden = (m: Message) => parked(m) || half(m) || discarded(m)

/** The topic that a copy is in, or waits for. */
export const destination = (m: Message) => (hidden(m) ? m.realTopic : m.topic)

/** The topic that people know the message by. */
export const userTopic = (m: Message) => m.originTopic || destination(m)

/** The group whose retry or dead letter a copy is. */
export function ownerOf(m: Message): string {
  if (m.popGroup) return m.popGroup
  const to = destination(m)
  return to.startsWith('%RETRY%') ? to.slice(7) : to.startsWith('%DLQ%') ? to.slice(5) : ''
}

export const dead = (m: Message) => m.topic.startsWith('%DLQ%')

export const lateMicros = (m: Message) => (fired(m) ? Math.max(0, m.appendedMicros - m.dueMicros) : 0)

const sameWait = (a: Message, b: Message) => destination(a) === destination(b) && a.reconsumeTimes === b.reconsumeTimes && a.broker === b.broker

/** The copy that was made of a waiting one: fired, or parked again. */
export const successor = (m: Message, copies: Message[]) => copies.find((c) => c.position > m.position && sameWait(m, c) && (fired(c) || c.timing === 'rolled'))

/** One message of a list: the copy that stands for it, with the others that the list has. */
export type Folded = Message & { others?: Message[] }

/** What groups are handed comes before what only waited for it; of the one the first stored stands for all, of the other the last. */
function stands(copies: Message[]): Message {
  const old = [...copies].sort((a, b) => a.appendedMicros - b.appendedMicros || a.position - b.position)
  return old.find((m) => !hidden(m)) ?? old.at(-1)!
}

/** The list with one row for each message, in its order. */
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

/** What the others of a row are. A retry may be stored twice: while it waits, and when it is due. */
export function othersOf(m: Folded) {
  const others = m.others ?? []
  const retry = (x: Message) => (ownerOf(x) && !dead(x) ? [`${ownerOf(x)} ${x.reconsumeTimes} ${x.resentFrom}`] : [])
  const own = retry(m)
  const retries = new Set(others.flatMap(retry).filter((x) => !own.includes(x))).size
  return { retries, dead: [...new Set(others.filter(dead).map(ownerOf))], again: others.filter((x) => !ownerOf(x) && !hidden(x)).length }
}
