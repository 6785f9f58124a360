// Selects the changes that a chart marks.
import type { Change, ChangeScope } from '../api/changes'

/** The kinds of events without a topic or group that can interrupt the traffic of any, or its record. */
const interrupting = [
  'start',
  'stop',
  'leader-change',
  'node-silent',
  'held-up',
  'flush-stall',
  'log-failed',
  'trail-cut',
]

/**
 * Reports whether a chart marks a change. The server has already left out those of other topics and groups. A chart of
 * the whole cluster marks only the cluster's own changes.
 */
export function concerns(c: Pick<Change, 'kind' | 'topic' | 'group'>, scope: ChangeScope): boolean {
  const named = !!(c.topic || c.group)
  return scope.topic || scope.group
    ? named || ['deploy', 'rollout'].includes(c.kind) || interrupting.includes(c.kind)
    : !named
}

/** Returns the change closest to position `at`, if it is within maxDistance. x returns a change's position. */
export function nearest(all: Change[], at: number, maxDistance: number, x: (c: Change) => number): Change | undefined {
  let best: Change | undefined
  for (const c of all)
    if (Math.abs(x(c) - at) <= maxDistance && (!best || Math.abs(x(c) - at) < Math.abs(x(best) - at))) best = c
  return best
}

/**
 * Returns the event kind that selects the label and color. The broker records a log replay as a stall ('held-up'),
 * because it serves no requests during either. A replay is a normal part of startup, so it is shown as 'start'.
 */
export function displayKind(event: Pick<Change, 'kind' | 'detail'>): string {
  return event.detail.code === 'log-replayed' ? 'start' : event.kind
}
