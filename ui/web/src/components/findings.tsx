// The ranked list of problems. Each has its cause, its start, its evidence and the next step.
import { useState, type ReactNode } from 'react'
import { useAlerts } from '../api/actions'
import { useFindings, type Finding, type Findings as List, type Scope } from '../api/findings'
import type { UrlParams } from '../app/url'
import { useT } from '../i18n'
import { count } from '../lib/format'
import { ofFinding, problemsOf, subjectOf, type Incident } from '../lib/incidents'
import { useNormal } from './normal'
import { tabsId } from './panel'
import { AppLink, Time } from './inline'

const collapsedCount = 5

/** Lists the problems of a group or topic. It renders nothing if there are none. */
export function Findings({ group, topic }: Scope) {
  return <FindingList key={`${group}/${topic}`} query={useFindings({ group, topic })} group={group} topic={topic} />
}

/** Returns the problems in a response, the most severe first, with the alerts about its group or topic. */
export function useProblems(found: List | undefined, scope: Scope): Incident[] {
  const t = useT()
  const firing = useAlerts().data?.firing ?? []
  return found ? problemsOf(found, firing, scope, t) : []
}

/** Renders the findings in `query`, which can come from useFindings or be part of another response. */
export function FindingList({ query, ...scope }: Scope & { query: { data?: List; error?: unknown } }) {
  const w = useT().findings
  const problems = useProblems(query.data, scope)
  const normal = useNormal(query.data?.expectation ?? undefined)
  if (!query.data) return null
  const { ended, omitted, coverage } = query.data
  if (!normal.any && problems.length + ended.length === 0) return null
  return (
    <section className="findings" data-test="findings" aria-label={w.title}>
      {!!query.error && <p className="warn">? {w.unavailable}</p>}
      {!coverage.complete && (
        <p className="dim" data-test="coverage">
          ? {coverage.text}
        </p>
      )}
      <Items problems={problems} action={normal.button} omitted={omitted} subject={scope.group ?? scope.topic} />
      <EndedFindings found={query.data} action={normal.button} {...scope} />
      {normal.lines}
    </section>
  )
}

/** Warns that severe alerts notify no one. */
export function Unrouted({ n = 0 }: { n?: number }) {
  const w = useT().findings
  if (n === 0) return null
  return (
    <p className="intext dim" data-test="unrouted">
      {w.unrouted(n)}{' '}
      <AppLink to="/alerts" search={{ tab: 'told' }}>
        {w.addReceiver}
      </AppLink>
    </p>
  )
}

export function EndedFindings({ found, action, ...scope }: Scope & { found: List; action: (f: Finding) => ReactNode }) {
  const w = useT().findings
  const { ended, endedOmitted } = found
  if (ended.length === 0) return null
  return (
    <details data-test="ended" className="intext">
      <summary className="dim">{w.ended(count(ended.length + endedOmitted))}</summary>
      <ul className="list">
        {ended.map((f) => (
          <li key={f.id + f.untilMicros}>
            <span className="dim mono nowrap">
              <Time ms={(f.sinceMicros || f.detectedMicros) / 1000} /> – <Time ms={f.untilMicros / 1000} />
            </span>
            <span className="grow">
              {f.title} <PageLink page={f.next.page} />
              {f.values.reportedError && <div className="dim">{f.evidence[0]?.text}</div>}
            </span>
            {action(f)}
          </li>
        ))}
      </ul>
      {endedOmitted > 0 && <span className="dim">{w.endedOmitted(count(endedOmitted))} </span>}
      <AppLink to="/review" search={{ last: '1h', from: undefined, to: undefined, ...scope }}>
        {w.review}
      </AppLink>
    </details>
  )
}

/** Lists the findings of a review that read the trail up to `readTo` (µs). */
export function PastFindings({ findings, readTo }: { findings: Finding[]; readTo: number }) {
  const w = useT().findings
  const normal = useNormal()
  if (findings.length === 0) return null
  return (
    <section className="findings" data-test="findings" aria-label={w.title}>
      <Items
        problems={findings.filter((f) => !findings.some((whole) => whole.id === f.partOf)).map((f) => ofFinding(f))}
        action={normal.button}
        readTo={readTo}
      />
      {normal.lines}
    </section>
  )
}

type ItemsProps = {
  problems: Incident[]
  action: (f: Finding) => ReactNode
  omitted?: number
  readTo?: number
  /** The group or topic that the page is about. */
  subject?: string
}

function Items({ problems, action, omitted = 0, readTo, subject }: ItemsProps): ReactNode {
  const w = useT().findings
  const [expanded, setExpanded] = useState(false)
  const hidden = expanded ? 0 : problems.length - collapsedCount
  if (problems.length === 0) return null
  return (
    <>
      <ol>
        {problems.slice(0, expanded ? undefined : collapsedCount).map((i) => (
          <ProblemItem
            key={i.id + i.finding?.detectedMicros}
            problem={i}
            action={i.finding && action(i.finding)}
            readTo={readTo}
            subject={subject}
          />
        ))}
      </ol>
      {hidden > 0 && (
        <button type="button" className="act quiet" data-test="more-findings" onClick={() => setExpanded(true)}>
          {w.more(count(hidden))}
        </button>
      )}
      {hidden <= 0 && omitted > 0 && <p className="dim">{w.omitted(count(omitted))}</p>}
    </>
  )
}

/** Returns the advice for a finding, unless its button says the same. */
export const adviceOf = (f: Finding): string => (f.next.code === 'open-dead-letters' ? '' : f.next.text)

type ItemProps = { problem: Incident; action: ReactNode; readTo?: number; subject?: string }

function ProblemItem({ problem: i, action, readTo, subject }: ItemProps): ReactNode {
  const t = useT()
  const w = t.findings
  const f = i.finding
  const harmless = i.severity === 'notice'
  const title = f && subjectOf(i) !== subject ? f.title : i.observation
  const titleHasStart = !!f?.values.from
  const evidence = f?.evidence ?? []
  const alert = i.alerts.at(0) && `/alerts/${i.alerts[0].alarm.id}`
  const next = !readTo && f && adviceOf(f) && (
    <div>
      <span className="dim">{w.next}</span> {f.next.text}
    </div>
  )
  // An alert that leads back to this page has its next step on its own page.
  const leadsHere = !f && /^\/(groups|topics)\/[^?]*$/.test(i.page)
  const page = leadsHere && alert ? alert : i.page
  return (
    <li data-test="finding" data-code={i.code}>
      <SeverityTag severity={i.severity} />
      <div>
        {readTo && f && (
          <div className="mono">
            <Time ms={i.since} /> – {!f.untilMicros && t.review.ongoing} <Time ms={(f.untilMicros || readTo) / 1000} />
          </div>
        )}
        <span data-test="observation">{harmless ? title : <b>{title}</b>}</span>{' '}
        {!readTo && !titleHasStart && !!f?.sinceMicros && (
          <span className="dim nowrap">
            {w.since} <Time ms={i.since} />
          </span>
        )}
        {f?.stale && <span className="warn"> · {w.stale}</span>}
        {f && <Cause finding={f} />}
        {!harmless && next}
        {(evidence.length > 0 || action || (alert && alert !== page) || (harmless && next)) && (
          <details data-test="evidence">
            <summary className="dim">{evidence.length ? w.evidence(evidence.length) : w.details}</summary>
            {harmless && next}
            <Statements all={evidence} />
            <p className="row">
              {alert && <PageLink page={alert} className="act" />} {action}
            </p>
          </details>
        )}
      </div>
      {!readTo && <PageLink page={page} className="act" />}
    </li>
  )
}

const tones: Record<string, string> = { critical: 'tag bad', major: 'tag warn' }

/** An `inactive` tag has no color, for an alert that is not firing. */
export function SeverityTag({ severity, inactive }: { severity: string; inactive?: boolean }): ReactNode {
  return (
    <span className={(!inactive && tones[severity]) || 'tag'} data-test="severity">
      {useT().findings.severities[severity] ?? severity}
    </span>
  )
}

/** Shows the cause of a finding, and what its application reported. The counts behind that are in the evidence. */
export function Cause({ finding: { cause, evidence, values } }: { finding: Finding }): ReactNode {
  const w = useT().findings
  const reported = evidence.find((s) => s.code.startsWith('reported-'))
  const among = values.reportedAmong ?? values.reportedOf
  const errors = values.reportedErrors === '1' ? undefined : values.reportedErrors
  const isOnlyError = values.reportedCount === among
  return (
    <>
      {cause.code && (
        <div data-test="cause" data-confidence={cause.confidence}>
          <span className="dim">{cause.confidence === 'confirmed' ? w.confirmed : w.suspected}</span> {cause.text}
        </div>
      )}
      {reported && (
        <div className="error-text" data-test="reported" title={reported.text}>
          <span className="dim">
            {values.reportedError ? (isOnlyError ? w.error : w.commonestError) : w.slowestCall}
          </span>{' '}
          {values.reportedError && !isOnlyError && (
            <span className="dim">{w.errorShare(values.reportedCount, among, errors)} </span>
          )}
          {values.reportedError ?? values.reportedCall}
        </div>
      )}
    </>
  )
}

/** Lists observations. Only the first one that a page backs links to that page. */
export function Statements({ all }: { all: { text: string; page: string }[] }) {
  return (
    <div className="statements intext">
      {all.map((s, i) => (
        <p key={i}>
          {s.text} {all.findIndex((x) => x.page === s.page) === i && <PageLink page={s.page} />}
        </p>
      ))}
    </div>
  )
}

const pathParams: Record<string, string> = {
  applications: 'application',
  groups: 'group',
  dlq: 'group',
  topics: 'topic',
  messages: 'id',
  alerts: 'id',
}

/** Links to a console path from the server, labeled by its destination. It renders nothing without a path. */
export function PageLink({ page, className }: { page: string; className?: string }) {
  const labels = useT().findings.links
  if (!page) return null
  const url = new URL(page, location.origin)
  const given = Object.fromEntries(url.searchParams)
  // A link's own start must not be combined with the end of the current range.
  const search: UrlParams = given.from ? { last: undefined, to: undefined, ...given } : given
  const [, kind, name] = url.pathname.split('/')
  const param = pathParams[kind]
  const target =
    param && name ? { to: `/${kind}/$${param}`, params: { [param]: decodeURIComponent(name) } } : { to: url.pathname }
  const tab = kind === 'groups' ? search.tab : undefined
  return (
    <AppLink {...target} search={search} hash={tab && tabsId} className={className}>
      {labels[given.do] ?? labels[tab ?? (kind === 'messages' && name ? 'message' : kind)] ?? labels.other}
    </AppLink>
  )
}
