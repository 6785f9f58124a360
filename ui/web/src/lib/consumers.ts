import type { Group } from '../api/types'

/**
 * Counts a group's consumers by client ID. Queues are assigned per ID, so processes that share one
 * count once.
 */
export const consumerCount = (g: Group) => new Set(g.members.map((m) => m.clientId)).size
