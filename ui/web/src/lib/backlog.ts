// Identifies lagging groups and topics without consumers.
import type { Group, Overview, Topic } from '../api/types'

/**
 * Reports whether a group is behind. A small backlog is normal, so a group with a backlog is behind only if it is
 * offline, or its oldest message has waited over a minute (10 s if the backlog is 100 or more).
 */
export const isBehind = (g: Group, now: number) =>
  g.lagMessages > 0 && (!g.online || now - g.oldestWaitingAt > (g.lagMessages >= 100 ? 10e3 : 60e3))

/** Returns the number of topics without consumers. The list in the response may be truncated. */
export const unconsumedTopicCount = (o: Overview) => o.unreadTopics ?? o.unread.length

/**
 * Reports whether a topic has messages but no consumer group. System, retry and dead-letter topics
 * are excluded.
 */
export const isUnconsumed = (x: Topic) =>
  !x.system && x.messages > 0 && x.groups.length === 0 && !x.hiddenGroups && !/^%(RETRY|DLQ)%/.test(x.name)
