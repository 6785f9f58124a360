// Which groups are behind, and which topics nobody reads. Pure.
import type { Group, Overview, Topic } from '../api/types'

/** Some messages are always on their way; a minute of waiting is being behind, and so are ten seconds of many. */
export const isBehind = (g: Group, now: number) => g.lagMessages > 0 && (!g.online || now - g.oldestWaitingAt > (g.lagMessages >= 100 ? 10e3 : 60e3))

export const behindOf = (o: Overview) => o.worst.filter((g) => isBehind(g, o.node.now))

/** The list itself is cut. */
export const unreadOf = (o: Overview) => o.unreadTopics ?? o.unread.length

/** What a group is to have again, and what is dead, waits for nobody else. */
export const isUnread = (x: Topic) => !x.system && x.messages > 0 && x.groups.length === 0 && !/^%(RETRY|DLQ)%/.test(x.name)
