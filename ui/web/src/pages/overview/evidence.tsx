// The panel beside an incident: its cause, the next step, the chart that shows it, and the evidence.
import { useMemo, type ReactNode } from 'react'
import { useAlert } from '../../api/actions'
import { useGroupActivity } from '../../api/groups'
import { ChartSubject } from '../../app/chart-markers'
import { useNow } from '../../app/live'
import { useIsTeamUser } from '../../app/rights'
import { useRange, useUrl } from '../../app/url'
import { Cause, evidenceOf, PageLink, SeverityTag, Statements } from '../../components/findings'
import { AppLink, GroupName, TimeAge, TopicName } from '../../components/inline'
import { Panel } from '../../components/panel'
import { RateChart } from '../../components/rate-chart'
import { Skeleton } from '../../components/states'
import { useT } from '../../i18n'
import { subjectOf, type Incident } from '../../lib/incidents'
import { lengthOf, presets, type Range } from '../../lib/range'
import { isClusterPage } from '../../lib/rights'
import { Acknowledgement } from '../alerts/labels'
import { BacklogChart } from '../group/history'

type Props = { incident: Incident; action: ReactNode; close: () => void }

export function Evidence({ incident: i, action, close }: Props): ReactNode {
  const t = useT()
  const w = t.incidents
  const f = i.finding
  const reachable = !(useIsTeamUser() && isClusterPage(i.page))
  const { group, topic } = i
  // The notes below a chart are about its subject's own traffic, which the chart of dead letters does not show.
  const dead = i.problem === 'dead-lettered'
  const subject = useMemo(() => (dead ? undefined : { group, topic }), [dead, group, topic])
  const statements = [...(f ? evidenceOf(f) : []), ...i.effects.map((text) => ({ text, page: '' }))]
  const name = group ? <GroupName name={group} /> : topic ? <TopicName name={topic} /> : subjectOf(i) || t.pages.cluster
  return (
    <Panel title={name} label={w.evidence} close={close}>
      <div className="incident" data-test="incident">
        <p className="dim">
          <SeverityTag severity={i.severity} />{' '}
          {i.since > 0 && (
            <>
              {t.findings.since} <TimeAge ms={i.since} />
            </>
          )}
          {f?.stale && <span className="warn"> · {t.findings.stale}</span>}
        </p>
        <p className="observation">{i.observation}</p>
        {f && <Cause finding={f} />}
        <h3>{t.problem.next}</h3>
        {f ? <p>{f.next.text}</p> : i.alerts[0] ? <FirstStep id={i.alerts[0].alarm.id} /> : <p>{w.node.next}</p>}
        <div className="row wrap">
          {reachable && <PageLink page={i.page} className="act primary" />}
          {action}
        </div>
        <ChartSubject value={subject}>
          <Chart incident={i} />
        </ChartSubject>
        {(statements.length > 0 || i.error) && <h3>{w.evidence}</h3>}
        <Statements all={statements} />
        {i.error && <p className="mono dim">{i.error}</p>}
        {i.alerts.length > 0 && <h3>{t.pages.alerts}</h3>}
        {i.alerts.map((l) => (
          <p key={l.alarm.id} className="row wrap between" data-test="finding-alert">
            <AppLink to="/alerts/$id" params={{ id: l.alarm.id }}>
              {l.title}
            </AppLink>
            <Acknowledgement alert={l.alarm} />
          </p>
        ))}
      </div>
    </Panel>
  )
}

function FirstStep({ id }: { id: string }): ReactNode {
  return <p>{useAlert(id).data?.firstStep}</p>
}

const aboutBacklog = ['pace', 'group-paused', 'paused-too-long', 'rate-limited', 'unread-deleted-soon']

/** Shows the measurement that an incident is about. Unless the user has chosen a range, it starts before the incident. */
function Chart({ incident: i }: { incident: Incident }): ReactNode {
  const t = useT()
  const [{ last, from }] = useUrl()
  const chosen = useRange().range
  const length = 1.25 * (useNow(60_000) - i.since)
  const covering = presets.slice(1).find((p) => lengthOf(p)! > length) ?? presets.at(-1)!
  const range = last || from || !i.since ? chosen : { last: covering }
  const { group, topic } = i
  if (i.code === 'step-stopped') return null // the group's rates look normal; the flow shows the change
  if (group && (aboutBacklog.includes(i.problem) || i.finding?.values.symptom))
    return <Backlog group={group} range={range} lag={i.finding?.stale ? undefined : i.finding?.backlog} />
  if (group && i.problem === 'dead-lettered')
    return <RateChart title={t.incidents.deadRate} lines={['store']} topic={`%DLQ%${group}`} range={range} perMinute />
  if (group) return <RateChart title={t.groups.rateTitle} lines={['deliver', 'ack']} group={group} range={range} />
  if (i.problem === 'trail-down') return null // the rates come from the trail
  return <RateChart title={t.topics.rateTitle} lines={['store', 'deliver']} topic={topic} range={range} />
}

function Backlog({ group, range, lag }: { group: string; range: Range; lag?: number }): ReactNode {
  const t = useT()
  const { data, error } = useGroupActivity(group, range)
  if (data) return <BacklogChart activity={data} lag={lag} height={130} />
  return error ? <p className="dim">? {t.incidents.noChart}</p> : <Skeleton rows={5} />
}
