// The panel beside an incident: its cause, the next step, the chart that shows it, and the evidence.
import { type ReactNode } from 'react'
import { useAlert } from '../../api/actions'
import { useIsTeamUser } from '../../app/rights'
import { Cause, PageLink, SeverityTag, Statements } from '../../components/findings'
import { AppLink, ApplicationName, GroupName, TimeAge, TopicName } from '../../components/inline'
import { Panel } from '../../components/panel'
import { useT } from '../../i18n'
import { subjectOf, type Incident } from '../../lib/incidents'
import { isClusterPage } from '../../lib/rights'
import { Acknowledgement } from '../alerts/labels'
import { IncidentChart } from './incident-chart'

type Props = { incident: Incident; action: ReactNode; close: () => void }

export function Evidence({ incident: i, action, close }: Props): ReactNode {
  const t = useT()
  const w = t.incidents
  const f = i.finding
  const reachable = !(useIsTeamUser() && isClusterPage(i.page))
  const { group, topic } = i
  const statements = [...(f?.evidence ?? []), ...i.effects]
  const hasPage = topic && i.code !== 'topic-missing'
  const name = group ? (
    <GroupName name={group} />
  ) : hasPage ? (
    <TopicName name={topic} />
  ) : i.application ? (
    <ApplicationName name={i.application} />
  ) : (
    subjectOf(i) || t.pages.cluster
  )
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
          {group && i.application && (
            <>
              {' · '}
              {w.affected(1)} <ApplicationName name={i.application} />
            </>
          )}
          {f?.stale && <span className="warn"> · {t.findings.stale}</span>}
        </p>
        <p className="observation" data-test="observation">
          {i.observation}
        </p>
        {f && <Cause finding={f} />}
        <h3>{t.problem.next}</h3>
        {f ? <p>{f.next.text}</p> : i.alerts[0] ? <FirstStep id={i.alerts[0].alarm.id} /> : <p>{w.node.next}</p>}
        <div className="row wrap">
          {reachable && <PageLink page={i.page} className="act primary" />}
          {action}
        </div>
        <IncidentChart incident={i} />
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
