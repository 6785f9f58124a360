// Merges findings, firing alerts and the state of the node into one list, in which each problem appears once.
import type { Finding, Findings } from '../api/findings'
import type { AlertList, AlertSummary, Overview } from '../api/types'
import type { Dictionary } from '../i18n'
import { leaderlessGroups, unreachableReplicas } from './cluster'
import { count, duration } from './format'

/** The severities, the highest first. A notice has done no harm, and does not count as an incident. */
const severities = ['critical', 'major', 'warning', 'notice']

type Subject = { application?: string; group?: string; topic?: string; node?: string; brokerGroup?: string }

export type Incident = Subject & {
  id: string
  code: string
  /** What is wrong, in the same terms for a finding, an alert and the state of the node. */
  problem: string
  severity: string
  observation: string
  /** The text of an internal error, which is shown only with the evidence. */
  error?: string
  since: number // Unix ms; 0 if unknown
  team?: string
  /** The console path of the next step. */
  page: string
  finding?: Finding
  alerts: AlertSummary[]
  /** The other problems that follow from this one. */
  effects: { text: string; page: string }[]
}

/** The kind of finding that an alert rule is about, where the two have different names. */
const kindOfRule: Record<string, string> = {
  'group-offline': 'pace',
  'group-stalled': 'pace',
  'group-late': 'pace',
  'group-falls-behind': 'pace',
  'ordered-queue-blocked': 'pace',
  'dead-letters': 'dead-lettered',
  'many-dead-letters': 'dead-lettered',
  'many-retries': 'retry-storm',
}

export const subjectOf = (s: Subject): string => s.group ?? s.topic ?? s.application ?? s.node ?? s.brokerGroup ?? ''

const rank = (i: Incident): number => severities.indexOf(i.severity)

/** Removes the subject from the start of a sentence, and an error from its end. Both have their own place. */
function observation(text: string, subject: Subject, error = ''): string {
  const name = subject.group ?? subject.topic ?? subject.application
  if (name && text.startsWith(name + '：')) text = text.slice(name.length + 1)
  if (name && text.startsWith(name + ': ')) text = text.slice(name.length + 2).replace(/^./, (c) => c.toUpperCase())
  return error && text.endsWith(error) ? text.slice(0, -error.length).replace(/: $/, '.').replace(/：$/, '。') : text
}

const applicationDown = 'application-down'

export function ofFinding(f: Finding, team?: string): Incident {
  const { problem, node, group: brokerGroup, error } = f.values
  const own = f.code === applicationDown ? {} : f.groups.length ? { group: f.groups[0] } : { topic: f.topics[0] }
  const subject = { application: f.application, ...(problem ? { node, brokerGroup } : own) }
  return {
    ...subject,
    id: f.id,
    code: f.code,
    problem: problem ?? f.kind,
    severity: f.severity === 'warning' && !problem ? 'notice' : f.severity,
    observation: observation(f.title, subject, error),
    error,
    since: (f.sinceMicros || f.detectedMicros) / 1000,
    team,
    page: f.next.page,
    finding: f,
    alerts: [],
    effects: [],
  }
}

export function ofAlert(l: AlertSummary): Incident {
  const { id, rule, labels, team, sinceAt } = l.alarm
  const subject = {
    ...(labels.consumer_group ? { group: labels.consumer_group } : { topic: labels.topic }),
    node: labels.node_id ?? labels.instance,
    brokerGroup: labels.broker_group,
  }
  return {
    ...subject,
    id,
    code: rule,
    problem: labels.finding ?? kindOfRule[rule] ?? rule,
    severity: l.severity,
    observation: observation(l.text, subject),
    since: sinceAt,
    team,
    page: l.page && l.page !== '/' ? l.page : `/alerts/${id}`,
    alerts: [l],
    effects: [],
  }
}

const maxTrailLagMicros = 10e6

/** Returns the failures that the node reports at once. Their findings follow later, and team users do not get those. */
function ofNode({ node: self, nodes, trail, trailOff }: Overview, t: Dictionary): Incident[] {
  const w = t.incidents.node
  const all: Incident[] = []
  const add = (severity: string, code: string, observation: string, more: Partial<Incident>): void => {
    const id = `${code}-${subjectOf(more)}`
    all.push({
      id,
      code,
      problem: code,
      severity,
      observation,
      since: 0,
      page: '/cluster',
      alerts: [],
      effects: [],
      ...more,
    })
  }
  const node = self.nodeId
  if (self.stopped) add('critical', 'log-failed', w.stopped, { node, error: self.stopped })
  for (const brokerGroup of leaderlessGroups(self)) add('critical', 'no-leader', w.leaderless, { brokerGroup })
  for (const id of unreachableReplicas(self))
    add('warning', 'node-down', w.unreachable, { node: nodes.find((n) => n.id === id)?.name ?? `node-${id}` })
  if (self.site?.standby && self.site.problem)
    add('warning', 'standby-problem', t.cluster.site.notFollowing, { node, error: self.site.problem })
  if (trailOff) return all
  if (!trail.storeUp) add('warning', 'trail-down', w.trailDown, { node, error: trail.storeText })
  else if (trail.stopped) add('warning', 'trail-stopped', w.trailStopped, { node, error: trail.stopped })
  else if (trail.lagMicros > maxTrailLagMicros)
    add('notice', 'trail-behind', w.trailBehind(duration(trail.lagMicros)), { node })
  if (trail.rowsNotRecorded) add('notice', 'trail-lossy', w.trailLost(count(trail.rowsNotRecorded)), { node })
  if (trail.cutMicros) add('notice', 'trail-gap', w.trailGap, { node })
  return all
}

/** The labels that tell apart the alerts of one rule on one node or broker group. */
const parts = ['limit', 'certificate', 'member']

/** Reports whether b is the problem a. One of them may name a node or a broker group that the other leaves out. */
function isSame(a: Incident, b: Incident): boolean {
  if (a.finding && b.finding) return false
  if (a.finding && b.alerts[0]?.alarm.episode?.id === a.id) return true
  const labels = b.alerts[0]?.alarm.labels
  if (labels && a.alerts.some((l) => parts.some((k) => l.alarm.labels[k] !== labels[k]))) return false
  const agree = (k: 'node' | 'brokerGroup'): boolean => !a[k] || !b[k] || a[k] === b[k]
  return a.problem === b.problem && a.group === b.group && a.topic === b.topic && agree('node') && agree('brokerGroup')
}

/** Returns a finding's severity in the list of incidents. */
export function severityOf(f: Finding, firing: AlertSummary[]): string {
  const own = ofFinding(f)
  return severities[Math.min(...[own, ...firing.map(ofAlert).filter((a) => isSame(own, a))].map(rank))] ?? own.severity
}

/** Returns the problem that an alert is about, with the figures and the severity that the overview shows for it. */
export function problemOf(alert: AlertSummary, active: Finding[], firing: AlertSummary[]): Incident {
  const own = ofAlert(alert)
  const finding = alert.alarm.state === 'firing' && active.find((f) => isSame(ofFinding(f), own))
  if (!finding) return own
  return { ...ofFinding(finding), severity: severityOf(finding, [alert, ...firing]), alerts: [alert] }
}

/** Returns the problems of one group or topic: its findings, and the firing alerts that none of them covers. */
export function problemsOf(
  found: Findings,
  firing: AlertSummary[],
  { group, topic }: Subject,
  t: Dictionary,
): Incident[] {
  const concerns = (i: Incident): boolean => (group ? i.group === group : !!topic && i.topic === topic)
  // The page of a group shows the group's own finding, even if that is a part of an outage.
  const active = found.active.map((f) => ({ ...f, partOf: undefined }))
  const own = firing.map((l) => ({ ...l, alarm: { ...l.alarm, cause: undefined } }))
  return incidentsOf({ found: { ...found, active }, alerts: { firing: own } }, t).filter(
    (i) => i.finding || concerns(i),
  )
}

/** Reports whether a problem is an incident. The others are warnings. */
export const isIncident = (i: Incident): boolean => i.severity === 'critical' || i.severity === 'major'

/** Reports whether a problem is a known effect of the nodes that are down, given their IDs. */
const followsFromNodeDown = (i: Incident, down: number[]): boolean =>
  i.problem === 'no-redundancy' ||
  (i.problem === 'member-out-of-sync' && !i.finding && down.includes(Number(i.alerts[0]?.alarm.labels.member)))

/** Returns the problem beneath which another one is listed: its application's outage, or a node that is down. */
function causeOf(i: Incident, all: Incident[], unreachable: number[]): Incident | undefined {
  if (i.code === applicationDown || i.problem === 'node-down') return undefined
  const stated = i.alerts.find((l) => l.alarm.cause && !l.alarm.cause.suspected)?.alarm.cause
  const isOutage = (c: Incident): boolean =>
    c.id === i.finding?.partOf ||
    (c.code === applicationDown && stated?.kind === 'application' && c.application === stated.name)
  const isOfNode = followsFromNodeDown(i, unreachable) || stated?.kind === 'node'
  return all.find((c) => isOutage(c) || (isOfNode && c.problem === 'node-down'))
}

export type Sources = { found?: Findings; alerts?: AlertList; overview?: Overview }
type ProblemSources = Omit<Sources, 'alerts'> & { alerts?: Pick<AlertList, 'firing'> }

/**
 * Returns the incidents and notices, the most severe first. With a team, it omits the alerts about other topics and
 * groups; the server has already done that for the findings.
 */
export function incidentsOf({ found, alerts, overview }: ProblemSources, t: Dictionary, team?: string): Incident[] {
  const merged: Incident[] = []
  const absorb = (into: Incident, other: Incident): void => {
    into.alerts.push(...other.alerts)
    if (rank(other) < rank(into)) into.severity = other.severity
  }
  for (const next of [
    ...(found?.active ?? []).map((f) => ofFinding(f, found?.teams?.[f.id])),
    ...(alerts?.firing ?? []).map(ofAlert).filter((i) => !team || i.team === team || !(i.group ?? i.topic)),
    ...(overview ? ofNode(overview, t) : []),
  ]) {
    const same = merged.find((i) => isSame(i, next))
    if (same) absorb(same, next)
    else merged.push(next)
  }
  const unreachable = overview ? unreachableReplicas(overview.node) : []
  const roots = merged.filter((i) => {
    const cause = causeOf(i, merged, unreachable)
    if (!cause) return true
    absorb(cause, i)
    const name = i.group ?? i.topic
    if (name) cause.effects.push({ text: `${name}: ${i.observation}`, page: i.page })
    else if (i.finding) cause.effects.push({ text: i.observation, page: '' })
    return false
  })
  return roots.sort((a, b) => rank(a) - rank(b))
}

export type Gap = { id: string; text: string }

const maxEvaluationAge = 60_000 // ms; the rules are evaluated every 10 s

/** Returns the reasons why the list may lack an incident. A source that is absent has failed or is out of date. */
export function gapsOf({ found, alerts, overview }: Sources, t: Dictionary): Gap[] {
  const w = t.incidents.gaps
  const gaps: Gap[] = []
  if (!found || !overview) gaps.push({ id: 'unavailable', text: t.findings.unavailable })
  else if (!found.coverage.complete) gaps.push({ id: 'coverage', text: found.coverage.text })
  const outdated = alerts && alerts.rules.length > 0 && alerts.now - alerts.lookedAt > maxEvaluationAge
  if (!alerts || alerts.failed || outdated) gaps.push({ id: 'alerts-unknown', text: w.alerts })
  else if (found?.severeAlerts && alerts.firing.length === 0) gaps.push({ id: 'alerts-firing', text: w.firing })
  const blind = alerts?.rules.filter((r) => r.noData && r.noData !== 'waiting').length
  if (blind) gaps.push({ id: 'no-data', text: t.alerting.rulesWithoutData(blind) })
  return gaps
}
