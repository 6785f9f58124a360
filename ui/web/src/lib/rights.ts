// Decides whether a team user's rights cover an action.
import type { Topic } from '../api/types'

type Right = keyof NonNullable<Topic['rights']>
type Resource = Pick<Topic, 'name' | 'rights'>

/**
 * What an action requires: `cluster` is never met for a team user, and a list is met if any of its entries is. A right
 * is needed on all of `names` or, without `names`, on at least one topic or consumer group.
 */
export type Need = 'cluster' | 'create' | { right: Right; kind?: 'topic' | 'group'; names?: string[] } | Need[]

export const onTopic = (name: string, right: Right): Need => ({ right, kind: 'topic', names: [name] })
export const onGroup = (name: string, right: Right): Need => ({ right, kind: 'group', names: [name] })

/** The need for canceling a scheduled message or deciding a transaction. */
export const onMessagesOf = (topic: string): Need => [onTopic(topic, 'send'), onTopic(topic, 'update')]

/** The need for managing an alert, rule or silence that is about a consumer group, a topic or neither. */
export function onAlertsOf(group?: string, topic?: string): Need {
  if (group && !group.includes('*')) return onGroup(group, 'alerts')
  return topic && !group ? onTopic(topic, 'alerts') : { right: 'alerts' }
}

/** A query for the topic or consumer group that decides a need: the named one, or any on which the user has a right. */
export type Lookup = { kind: 'topic' | 'group'; name?: string; right?: Right }

export function lookupsFor(need: Need): Lookup[] {
  if (Array.isArray(need)) return need.flatMap(lookupsFor)
  if (typeof need === 'string') return []
  const kinds = need.kind ? [need.kind] : (['topic', 'group'] as const)
  return kinds.flatMap((kind): Lookup[] => need.names?.map((name) => ({ kind, name })) ?? [{ kind, right: need.right }])
}

/** Reports whether a need is met. `user` must have at least the results of its lookups. */
export function satisfies(user: { topics: Resource[]; groups: Resource[]; mayCreate: boolean }, need: Need): boolean {
  if (Array.isArray(need)) return need.some((one) => satisfies(user, one))
  if (typeof need === 'string') return need === 'create' && user.mayCreate
  const all = need.kind === 'topic' ? user.topics : need.kind ? user.groups : [...user.topics, ...user.groups]
  const allowed = new Set(all.filter((r) => r.rights?.[need.right]).map((r) => r.name))
  return need.names ? need.names.every((name) => allowed.has(name)) : allowed.size > 0
}

/** Reports whether a page of the console is about the whole cluster, and so not for team users. */
export const isClusterPage = (path: string) => /^\/(cluster|access|audit|migration)(\/|$)/i.test(path)
