// What a person asks of a reset, as the API has it, and what a plan means. Pure.
import type { Group, ResetPlace, ResetWish } from '../api/types'

export type Form = { topic: string; queue: string; to: 'time' | 'earliest' | 'latest' | 'offset'; time: string; offset: string }

const retry = '%RETRY%'

/** Topics that a group reads, and its queues in one of them. */
export function choices(group: Group, topic: string) {
  const all = group.queues ?? []
  const topics = [...new Set(all.map((q) => q.topic))].sort((a, b) => Number(a.startsWith(retry)) - Number(b.startsWith(retry)) || (a < b ? -1 : 1))
  const queues = all.filter((q) => q.topic === topic).map(({ broker, queueId, min, max }) => ({ broker, queueId, min, max }))
  return { topics, queues }
}

/** What keeps a form from being a wish: a time or an offset that is none, a time that has not come, a queue not chosen. */
export function lackOf(f: Form, millis: number | undefined, now: number): 'time' | 'future' | 'offset' | 'queue' | undefined {
  if (f.to === 'time') return !millis || millis <= 0 ? 'time' : millis > now ? 'future' : undefined
  if (f.to !== 'offset') return undefined
  if (f.offset.trim() && !/^\d{1,18}$/.test(f.offset.trim())) return 'offset'
  return !f.queue ? 'queue' : f.offset.trim() ? undefined : 'offset'
}

/** undefined: something is missing yet, or wrong. */
export function wishOf(f: Form, millis: number | undefined, now: number): ResetWish | undefined {
  if (lackOf(f, millis, now)) return undefined
  const wish: ResetWish = { to: f.to }
  if (f.topic) wish.topic = f.topic
  if (f.queue) {
    const at = f.queue.lastIndexOf('/')
    wish.brokerGroup = f.queue.slice(0, at)
    wish.queueId = Number(f.queue.slice(at + 1))
  }
  if (f.to === 'time') wish.storedMillis = Math.round(millis!)
  if (f.to === 'offset') wish.offset = Number(f.offset)
  return wish
}

/** The queues that would be somewhere else. */
export const movable = (queues: ResetPlace[]) => queues.filter((q) => q.to !== q.committed)

export function sums(queues: ResetPlace[]) {
  return { again: queues.reduce((n, q) => n + q.messagesAgain, 0), skipped: queues.reduce((n, q) => n + q.messagesSkipped, 0) }
}

/** What a clone would change: the source's offsets beside a group's own. */
export function cloned(source: Group, group: Group, topic: string) {
  const own = new Map((group.queues ?? []).map((q) => [`${q.broker}/${q.topic}/${q.queueId}`, q.committed]))
  return (source.queues ?? [])
    .filter((q) => q.committed >= 0 && (!topic || q.topic === topic))
    .map((q) => ({ broker: q.broker, topic: q.topic, queueId: q.queueId, theirs: q.committed, ours: own.get(`${q.broker}/${q.topic}/${q.queueId}`) ?? -1 }))
}

const blockedFrom = 15_000 // ms for which nothing moved: clients commit every 5 s

/** The queues whose first message holds up the others, the longest first. */
export const blocked = (group: Group, now: number) => (group.queues ?? []).filter((q) => q.head && now - q.head.sinceAt >= blockedFrom).sort((a, b) => a.head!.sinceAt - b.head!.sinceAt)
