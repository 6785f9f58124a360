// The ranked list of problems. Each has its cause, its start, its evidence and the next step.
import { useState, type ReactNode } from 'react'
import { useAlerts } from '../api/actions'
import { useFindings, type Finding, type Findings as List, type Scope } from '../api/findings'
import type { UrlParams } from '../app/url'
import { useT } from '../i18n'
import { count } from '../lib/format'
import { severityOf } from '../lib/incidents'
import { useNormal } from './normal'
import { tabsId } from './panel'
import { AppLink, Time } from './inline'

const collapsedCount = 5

/** Lists the findings of a group or topic. It renders nothing if there are none. */
export function Findings({ group, topic }: Scope) {
  return <FindingList key={`${group}/${topic}`} query={useFindings({ group, topic })} group={group} topic={topic} />
}

/** Renders the findings in `query`, which can come from useFindings or be part of another response. */
export function FindingList({ query, ...scope }: Scope & { query: { data?: List; error?: unknown } }) {
  const w = useT().findings
  const normal = useNormal(query.data?.expectation ?? undefined)
  if (!query.data) return null
  const { active, ended, omitted, coverage, unroutedAlerts = 0 } = query.data
  if (!normal.any && active.length + ended.length === 0) return null
  return (
    <section className="findings" data-test="findings" aria-label={w.title}>
      {!!query.error && <p className="warn">? {w.unavailable}</p>}
      {!coverage.complete && (
        <p className="dim" data-test="coverage">
          ? {coverage.text}
        </p>
      )}
      <Items findings={active} action={normal.button} omitted={omitted} />
      <Unrouted n={unroutedAlerts} />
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
      <Items findings={findings} action={normal.button} readTo={readTo} />
      {normal.lines}
    </section>
  )
}

type ItemsProps = { findings: Finding[]; action: (f: Finding) => ReactNode; omitted?: number; readTo?: number }

function Items({ findings, action, omitted = 0, readTo }: ItemsProps) {
  const w = useT().findings
  const [expanded, setExpanded] = useState(false)
  const hidden = expanded ? 0 : findings.length - collapsedCount
  if (findings.length === 0) return null
  return (
    <>
      <ol>
        {findings.slice(0, expanded ? undefined : collapsedCount).map((f) => (
          <FindingItem key={f.id + f.detectedMicros} finding={f} action={action(f)} readTo={readTo} />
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

function FindingItem({ finding: f, action, readTo }: { finding: Finding; action: ReactNode; readTo?: number }) {
  const t = useT()
  const w = t.findings
  // A firing alert about the same problem raises its severity, as on the overview.
  const alerts = useAlerts().data
  const severity = severityOf(f, readTo ? [] : (alerts?.firing ?? []))
  const notice = severity === 'notice'
  const next = !readTo && f.next.text && (
    <div>
      <span className="dim">{w.next}</span> {f.next.text}
    </div>
  )
  return (
    <li data-test="finding" data-code={f.code}>
      <SeverityTag severity={severity} />
      <div>
        {readTo && (
          <div className="mono">
            <Time ms={(f.sinceMicros || f.detectedMicros) / 1000} /> – {!f.untilMicros && t.review.ongoing}{' '}
            <Time ms={(f.untilMicros || readTo) / 1000} />
          </div>
        )}
        {notice ? f.title : <b>{f.title}</b>}{' '}
        {!readTo && f.sinceMicros > 0 && (
          <span className="dim nowrap">
            {w.since} <Time ms={f.sinceMicros / 1000} />
          </span>
        )}
        {f.stale && <span className="warn"> · {w.stale}</span>}
        <Cause finding={f} />
        {!notice && next}
        {(evidenceOf(f).length > 0 || action || f.alert || (notice && next)) && (
          <details data-test="evidence">
            <summary className="dim">{evidenceOf(f).length ? w.evidence(evidenceOf(f).length) : w.details}</summary>
            {notice && next}
            <Statements all={evidenceOf(f)} />
            <p className="row">
              {!readTo && f.alert && <AlertLink episode={f.id} />} {action}
            </p>
          </details>
        )}
      </div>
      {!readTo && <PageLink page={f.next.page} className="act" />}
    </li>
  )
}

const tones: Record<string, string> = { critical: 'tag bad', major: 'tag warn', warning: 'tag warn' }

export function SeverityTag({ severity }: { severity: string }) {
  return <span className={tones[severity] ?? 'tag'}>{useT().findings.severities[severity] ?? severity}</span>
}

const isReport = (s: { code: string }) => s.code.startsWith('reported-')

/** Returns a finding's evidence without the handler's report, which Cause shows. */
export const evidenceOf = (f: Finding) => f.evidence.filter((s) => !isReport(s))

export function Cause({ finding: { cause, evidence } }: { finding: Finding }) {
  const w = useT().findings
  const report = evidence.find(isReport)
  return (
    <>
      {cause.code && (
        <div data-test="cause" data-confidence={cause.confidence}>
          <span className="dim">{cause.confidence === 'confirmed' ? w.confirmed : w.suspected}</span> {cause.text}
        </div>
      )}
      {report && (
        <div className="intext error-text" data-test="reported">
          {report.text} <PageLink page={report.page} />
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

/** Links to the firing alert of a finding, where it can be acknowledged or muted. */
function AlertLink({ episode }: { episode: string }) {
  const id = useAlerts().data?.firing.find((l) => l.alarm.episode?.id === episode)?.alarm.id
  return id && <PageLink page={`/alerts/${id}`} className="act" />
}

const pathParams: Record<string, string> = {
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
