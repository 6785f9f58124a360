// The overview answers one question: is anything wrong?
import { useMemo, useState, type ReactNode } from 'react'
import { useCompletions } from '../../api/names'
import type { Overview } from '../../api/types'
import { useKeys } from '../../app/keyboard'
import { ChartSubject } from '../../app/chart-markers'
import { useIsTeamUser } from '../../app/rights'
import { useUrl } from '../../app/url'
import { LineChart } from '../../charts/line'
import { PageActions } from '../../components/actions'
import { TeamFilter } from '../../components/filters'
import { EndedFindings, Unrouted } from '../../components/findings'
import { AppLink, ApplicationName, Freshness } from '../../components/inline'
import { useNormal } from '../../components/normal'
import { ErrorState, Skeleton } from '../../components/states'
import { UnusedTotal } from '../../components/unused'
import { useT } from '../../i18n'
import { unconsumedTopicCount } from '../../lib/backlog'
import { leaderlessGroups } from '../../lib/cluster'
import { count } from '../../lib/format'
import { isIncident, type Gap, type Incident } from '../../lib/incidents'
import { useTrafficCharts } from '../traffic/charts'
import { AckChart } from './ack-chart'
import { Evidence } from './evidence'
import { GettingStarted } from './getting-started'
import { useIncidents } from './incidents'
import { IncidentMap } from './map'
import { IncidentTable } from './table'

/**
 * Reports whether the broker has no messages yet. A node that lost its data or cannot join the cluster has none either,
 * but it has no leader.
 */
const isNew = (o: Overview): boolean =>
  !!o.empty && o.node.messagesInTotal === 0 && !o.node.site?.standby && !leaderlessGroups(o.node).length

export function OverviewPage(): ReactNode {
  const t = useT()
  const w = t.incidents
  const [{ team, sel }, set] = useUrl()
  const { overview, found, alerts, all, gaps, loading } = useIncidents(team)
  const normal = useNormal()
  const teamUser = useIsTeamUser() // sees no totals, so the broker never counts as new
  const [wasNew, setWasNew] = useState(false) // the instructions stay, to confirm the first message
  if (!wasNew && !teamUser && overview.data && isNew(overview.data)) setWasNew(true)

  const teams = useCompletions('team', team ?? '', !!team) // a misspelled team has no incidents either
  if (team && !teams.includes(team)) gaps.push({ id: 'unknown-team', text: t.teams.notFound(team) })
  const incidents = all.filter((i) => i.severity !== 'notice')
  const notices = all.filter((i) => i.severity === 'notice')
  const index = all.findIndex((i) => i.id === sel)
  const selected = all[index] as Incident | undefined
  const move = (step: number) => () => all[index + step] && set({ sel: all[index + step].id })
  useKeys({ j: move(1), k: move(-1) })
  const awaitsFirstMessage = wasNew && !!overview.data?.empty && !gaps.some((g) => g.id === 'unavailable')
  const standby = overview.data?.node.site?.standby
  const showsTraffic = !wasNew && !team
  const omitted = found.data?.omitted ?? 0

  return (
    <div className="split">
      <div className="grow overview">
        <div className="head">
          <h1>{t.pages.overview}</h1>
          {teamUser && <span className="say">{t.teams.scope}</span>}
          <PageActions
            before={
              <>
                <Freshness at={found.dataUpdatedAt} />
                {!wasNew && <TeamFilter />}
              </>
            }
          />
        </div>
        {overview.error && !overview.data && !found.data ? (
          <ErrorState error={overview.error} retry={() => void overview.refetch()} />
        ) : loading && incidents.length === 0 ? (
          <Skeleton rows={3} />
        ) : (
          <section data-test="findings" aria-label={w.title}>
            {(!awaitsFirstMessage || incidents.length > 0) && (
              <Answer incidents={incidents} gaps={loading ? [] : gaps} team={team}>
                <Affected incidents={incidents} />
                {showsTraffic && overview.data && <Totals overview={overview.data} />}
              </Answer>
            )}
            <IncidentTable incidents={incidents} label={w.title} />
            <div className="findings asides">
              {omitted > 0 && <p className="dim">{t.findings.omitted(count(omitted))}</p>}
              <Unrouted n={found.data?.unroutedAlerts} />
              {alerts.data?.rules.length === 0 && !standby && <p className="dim">{t.alerts.off}</p>}
              {normal.lines}
              {notices.length > 0 && (
                <details data-test="notices" open={selected?.severity === 'notice' || undefined}>
                  <summary className="dim">{t.findings.notices(count(notices.length))}</summary>
                  <IncidentTable incidents={notices} label={t.findings.severities.notice} />
                </details>
              )}
              <UnusedTotal total={found.data?.unused} team={team} />
              {found.data && <EndedFindings found={found.data} action={normal.button} />}
            </div>
          </section>
        )}
        {showsTraffic && overview.data && (
          <>
            <Traffic overview={overview.data} />
            <IncidentMap incidents={incidents} />
          </>
        )}
        {wasNew && overview.data && <GettingStarted overview={overview.data} arrived={!overview.data.empty} />}
      </div>
      {selected && (
        <Evidence
          key={selected.id}
          incident={selected}
          action={selected.finding && normal.button(selected.finding)}
          close={() => set({ sel: undefined })}
        />
      )}
    </div>
  )
}

type AnswerProps = { incidents: Incident[]; gaps: Gap[]; team?: string; children?: ReactNode }

/** The headline. `children` go beside it. */
export function Answer({ incidents, gaps, team, children }: AnswerProps): ReactNode {
  const w = useT().incidents
  const critical = incidents.filter((i) => i.severity === 'critical').length
  const severe = incidents.filter(isIncident).length
  const warnings = incidents.length - severe
  const counts = [severe > 0 && w.count(severe, critical), warnings > 0 && w.warnings(warnings)]
  const [state, tone, icon, text] = incidents.length
    ? ['incidents', critical ? 'bad' : 'warn', critical ? '✕' : '!', counts.filter(Boolean).join(' · ')]
    : gaps.length
      ? ['unknown', 'none', '?', w.unknown]
      : ['all-clear', 'ok', '✓', team ? w.noneOf(team) : w.none]
  return (
    <div className="verdict" data-test="state">
      <p className="sentence" data-test={state} role="status">
        <span className={tone} aria-hidden="true">
          {icon}
        </span>{' '}
        {text}
      </p>
      {children}
      {gaps.map((g) => (
        <p key={g.id} className="gap dim" role="status" data-test={g.id}>
          {incidents.length > 0 && '? '}
          {g.text}
        </p>
      ))}
    </div>
  )
}

const maxAffected = 5

/** Links to the applications that have an incident, the worst first. */
function Affected({ incidents }: { incidents: Incident[] }): ReactNode {
  const t = useT()
  const names = [...new Set(incidents.filter(isIncident).flatMap((i) => i.application ?? []))]
  if (names.length === 0) return null
  return (
    <p className="affected" data-test="affected">
      <span className="dim">{t.incidents.affected(names.length)}</span>
      {names.slice(0, maxAffected).map((name) => (
        <ApplicationName key={name} name={name} />
      ))}
      {names.length > maxAffected && <AppLink to="/applications">{t.map.more(names.length - maxAffected)}</AppLink>}
    </p>
  )
}

const chartHeight = 104
const wholeCluster = {}

function Traffic({ overview }: { overview: Overview }): ReactNode {
  const { flow, backlog } = useTrafficCharts(overview)
  const inAndOut = useMemo(() => flow.lines.filter((l) => l.id !== 'systemIn'), [flow.lines])
  const teamUser = useIsTeamUser() // the total backlog is of the whole cluster
  return (
    <div className="chart-row" data-test="traffic">
      <ChartSubject value={wholeCluster}>
        <LineChart {...flow} lines={inAndOut} height={chartHeight} />
        {!teamUser && <LineChart {...backlog} height={chartHeight} />}
        <AckChart height={chartHeight} />
      </ChartSubject>
    </div>
  )
}

/** Plain counts that link to their lists. Only findings judge a group or a topic. */
function Totals({ overview: o }: { overview: Overview }): ReactNode {
  const t = useT()
  const w = t.overview
  const unconsumed = unconsumedTopicCount(o)
  const link = (to: string, text: string, state?: string): ReactNode => (
    <AppLink to={to} search={{ state }}>
      {text}
    </AppLink>
  )
  return (
    <div className="totals" data-test="totals">
      {link('/applications', t.applications.summary(count(o.applications ?? 0), count(o.instances ?? 0)))}
      {!!o.userTopics && link('/topics', w.topics(count(o.userTopics)))}
      {unconsumed > 0 && link('/topics', w.unconsumed(unconsumed), 'unread')}
      {link('/groups', w.groups(count(o.groups)))}
      {!!o.behind && link('/groups', w.behind(o.behind), 'behind')}
      {o.nodes.length > 1 && link('/cluster', w.nodes(count(o.nodes.length)))}
    </div>
  )
}
