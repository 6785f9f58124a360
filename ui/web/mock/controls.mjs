// Pauses, rate limits and send quotas.
const minute = 60e3

/** Returns the fields that a group's pauses and rate limit add to it. Only mailer has any. */
export function controlsOf(group, now) {
  if (group !== 'mailer') return {}
  const reason = 'mail provider is down <img src=x onerror=alert(1)>'
  return {
    pauses: [{ queueId: 0, reason, by: 'ann', sinceAt: now - 12 * minute, untilAt: now + 48 * minute }],
    rateLimit: {
      perSecond: 200,
      rampMillis: 5 * minute,
      reason: 'contract with the provider',
      by: 'ann',
      sinceAt: now - 900 * minute,
      allowedPerSecond: 20,
      deliveredPerSecond: 0,
      limiting: false,
    },
  }
}

export function makeControls(now, empty) {
  if (empty) return { groups: [], quotas: [] }
  const quota = { reason: '', by: 'root', sinceAt: now - 300 * minute, rejectedTotal: 0, reportedTotal: 0 }
  return {
    groups: [{ group: 'mailer', ...controlsOf('mailer', now) }],
    quotas: [
      { ...quota, user: 'importer', perSecond: 50, withinPerSecond: 50, overPerSecond: 31, rejectedTotal: 18_204 },
      { ...quota, topic: 'orders', perSecond: 2000, reportOnly: true, withinPerSecond: 410, overPerSecond: 0 },
    ],
  }
}

export const controlActions = ['pause', 'resume', 'rate-limit', 'unblock']

/** Returns the response to one of controlActions on a group, or to a change of a quota. */
export function changeControl(action, group, body, now) {
  const { dryRun = false, perSecond } = body
  const after = perSecond ? { ...body, by: 'console', sinceAt: now } : undefined
  if (!group) return { dryRun, after, sendsPerSecond: 410 }
  if (action === 'rate-limit') return { dryRun, after, backlog: group.lagMessages, arrivalsPerSecond: 40 }
  const queues = group.queues.filter(
    (q) => (body.topic ?? q.topic) === q.topic && (body.queueId ?? q.queueId) === q.queueId,
  )
  if (action === 'unblock')
    return { ...queues[0].head, brokerGroup: queues[0].broker, popped: false, messagesAgain: 31, done: !dryRun }
  return {
    dryRun,
    changed: action === 'pause' ? [{ queueId: 0, ...body, by: 'console', sinceAt: now }] : (group.pauses ?? []),
    pauses: [],
    queues: queues.length,
    consumers: group.members.length,
    backlog: queues.reduce((n, q) => n + q.lagMessages, 0),
    inFlight: 0,
    deletesAt: body.forMillis ? undefined : now + 4000 * minute,
    rateLimit: group.rateLimit,
  }
}
