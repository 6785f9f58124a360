// Who belongs to a consumer group. Pure.
import type { Group } from '../api/types'

/** Queues are shared out among client IDs: two processes with one ID are one member. */
export const membersOf = (g: Group) => new Set(g.members.map((m) => m.clientId)).size
