// Mock alerts: two firing, one pending and two resolved.
import { hostile, makeGroup, makeEvents, minute } from './data.mjs'

const rules = [
  ['group-offline', 'critical', 'A consumer group with a backlog has no consumers', 'messages', 0, 120_000],
  ['group-late', 'major', 'A consumer group is late', 'seconds', 300, 180_000],
  ['dead-letters', 'major', 'Messages are being dead-lettered', 'messages', 0, 0],
  ['many-retries', 'warning', 'Many deliveries are retries', 'share', 0.05, 300_000],
  ['disk-nearly-full', 'critical', 'A disk is nearly full', 'share', 0.85, 180_000],
]
const title = Object.fromEntries(rules.map(([id, , text]) => [id, text]))
const severity = Object.fromEntries(rules.map(([id, s]) => [id, s]))
const actionState = {} // by alert ID
const actionStateOf = (id) => (actionState[id] ??= { acknowledged: null, muted: null, moments: [] })

function makeAlert(fixture, now, id, rule, state, group, value, ago, lasted = 0) {
  const firedAt = now - ago
  const snapshot = makeGroup(group, fixture, firedAt)
  const examples = fixture.messages.slice(-8).map((m) => ({
    id: m.id,
    topic: m.topic,
    keys: m.keys.join(' '),
    broker: m.broker,
    queueId: m.queueId,
    offset: m.queueOffset,
    storedAt: Math.floor(m.appendedMicros / 1000),
    dueAt: 0,
  }))
  return {
    id,
    rule,
    state,
    labels: { consumer_group: group },
    value,
    threshold: rules.find((r) => r[0] === rule)[4],
    sinceAt: firedAt - 2 * minute,
    firedAt: state === 'pending' ? 0 : firedAt,
    seenAt: now,
    resolvedAt: state === 'resolved' ? firedAt + lasted : 0,
    acknowledged: actionStateOf(id).acknowledged,
    muted: actionStateOf(id).muted,
    told: { pager: state },
    frozen:
      state === 'pending'
        ? null
        : {
            at: firedAt,
            facts: [],
            group: snapshot,
            queuesMore: 0,
            brokerGroup: null,
            examples,
            examplesReason: '',
            happenings: makeEvents(firedAt).slice(1, 5),
            happeningsSince: firedAt - 15 * minute,
            happeningsReason: '',
          },
    history: [
      { at: firedAt - 2 * minute, kind: 'began', by: '', text: '' },
      { at: firedAt, kind: 'fired', by: '', text: '' },
      { at: firedAt + 900, kind: 'notified', by: 'pager', text: 'firing' },
      ...actionStateOf(id).moments,
    ],
  }
}

const all = (fixture, now) => [
  makeAlert(fixture, now, 'a1', 'group-offline', 'firing', 'audit', 18_204, 29 * minute),
  makeAlert(fixture, now, 'a2', 'dead-letters', 'firing', 'billing', 12, 7 * minute),
  makeAlert(fixture, now, 'a3', 'group-late', 'pending', 'shipping', 312, 1 * minute),
  makeAlert(fixture, now, 'a4', 'many-retries', 'resolved', 'billing', 0.081, 190 * minute, 22 * minute),
  makeAlert(fixture, now, 'a5', 'group-offline', 'resolved', 'audit', 904, 1500 * minute, 4 * minute),
]
const summaryOf = (a) => ({
  alarm: { ...a, frozen: null, history: [] },
  title: title[a.rule],
  severity: severity[a.rule],
  text: `${title[a.rule]}: ${a.labels.consumer_group}`,
})

const ruleOf =
  (list) =>
  ([id, s, text, unit, threshold, holdMillis]) => {
    const mine = list.filter((a) => a.rule === id)
    return {
      id,
      alert: 'Contrail' + id,
      title: text,
      severity: s,
      meaning: 'All consumers of the group have stopped or cannot reach the brokers.',
      firstStep: 'Start the consumers, or check their logs for why they cannot connect.',
      unit,
      below: false,
      threshold,
      holdMillis,
      off: id === 'many-retries',
      firing: mine.filter((a) => a.state === 'firing').length,
      pending: mine.filter((a) => a.state === 'pending').length,
      omitted: 0,
      noData: '',
      noDataText: '',
      perGroup: true,
      lastFiredAt: Math.max(0, ...mine.map((a) => a.firedAt)),
      fired: mine.length,
    }
  }

export const firing = (fixture, now) =>
  all(fixture, now)
    .filter((a) => a.state === 'firing')
    .map(summaryOf)

/** Returns the alert list. An empty broker has no alerts and no receivers. */
export function alertList(fixture, now) {
  const list = fixture.messages.length ? all(fixture, now) : []
  const of = (state) => list.filter((a) => a.state === state).map(summaryOf)
  const receivers = fixture.messages.length
    ? [
        {
          name: 'pager',
          kind: 'webhook',
          stored: true,
          sentAt: now - 7 * minute,
          failedAt: 0,
          lastError: '',
          tries: 0,
        },
        {
          name: 'alerts.example:9093',
          kind: 'alertmanager',
          sentAt: now - 90 * minute,
          failedAt: now - 4000,
          lastError: 'dial tcp 10.0.9.3:9093: connection refused ' + hostile.key,
          tries: 17,
        },
      ]
    : []
  return {
    lookedAt: now - 3000,
    now,
    speaker: 'node-1',
    failed: '',
    silent: receivers.length ? '' : 'there is no receiver',
    receivers,
    firing: of('firing'),
    pending: of('pending'),
    resolved: of('resolved'),
    rules: rules.map(ruleOf(list)),
    mutes: Object.values(actionState).flatMap((x) => x.muted ?? []),
  }
}

// The real server renders titles in the requested language.
const chineseTitle = { 'group-offline': '有堆积的消费组没有消费者' }

export function alertDetail(fixture, now, id, chinese) {
  const list = fixture.messages.length ? all(fixture, now) : []
  const a = list.find((x) => x.id === id)
  return (
    a && {
      now,
      alarm: a,
      text: summaryOf(a).text,
      firstStep: 'Start the consumers, or check their logs for why they cannot connect.',
      page: '/groups/' + a.labels.consumer_group,
      rule: {
        ...ruleOf(list)(rules.find((r) => r[0] === a.rule)),
        title: (chinese && chineseTitle[a.rule]) || title[a.rule],
      },
      related: list.filter((x) => x !== a && x.labels.consumer_group === a.labels.consumer_group).map(summaryOf),
    }
  )
}

export function runAlertAction(fixture, now, id, action, body) {
  const text = body.note ?? body.reason ?? ''
  const on = actionStateOf(id)
  const { rule, labels } = all(fixture, now).find((a) => a.id === id)
  if (action === 'acknowledge') on.acknowledged = { at: now, by: 'console, 127.0.0.1', note: text }
  else
    on.muted =
      action === 'mute'
        ? { rule, labels, fromAt: now, untilAt: now + body.minutes * minute, by: 'console, 127.0.0.1', reason: text }
        : null
  on.moments.push({
    at: now,
    kind: { acknowledge: 'acknowledged', mute: 'muted', unmute: 'unmuted' }[action],
    by: 'console, 127.0.0.1',
    text,
  })
  return alertDetail(fixture, now, id)
}

/** Returns the stored rules, receivers and silences. */
export function alerting(fixture, now) {
  const revision = { version: 3, changedBy: 'admin', changedAt: now - 90 * minute }
  const some = (...all) => (fixture.messages.length ? all.map((one) => ({ ...one, revision })) : [])
  const match = { teams: ['payments'], labels: { consumer_group: hostile.key } }
  return {
    rules: some(
      { rule: { name: 'nightly', type: 'override', builtIn: 'group-late', group: 'nightly-*', threshold: '2h' } },
      { rule: { name: 'big', type: 'signal', signal: 'backlog', threshold: '5000', title: hostile.key } },
    ),
    receivers: some({ receiver: { name: 'pager', type: 'webhook', match }, host: 'pager.example', hasSecret: true }),
    silences: some({
      silence: { name: 'nights', reason: 'batch jobs', match, start: '22:00', end: '06:00', zone: 'Asia/Shanghai' },
      active: false,
    }),
    findingCodes: ['consumer-hung', 'retry-storm'],
    ignored: [],
  }
}
