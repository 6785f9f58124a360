// /applications/$application: an application's problems, its instances, and what it reads and sends.
import { useParams } from '@tanstack/react-router'
import { useState, type ReactNode } from 'react'
import { useAlerts } from '../../api/actions'
import { useApplication, useApplicationActivity, type ApplicationDetail } from '../../api/applications'
import { ApiError } from '../../api/client'
import { useIsTeamUser } from '../../app/rights'
import { useRange, useUrl } from '../../app/url'
import { CopyAs, PageActions } from '../../components/actions'
import { ActionButton } from '../../components/dialog'
import { EndedFindings } from '../../components/findings'
import { AppLink, Freshness, Time } from '../../components/inline'
import { useNormal } from '../../components/normal'
import { Loaded, StatusMessage } from '../../components/states'
import { useT } from '../../i18n'
import { onlySends } from '../../lib/applications'
import { cli } from '../../lib/cli'
import { count } from '../../lib/format'
import { incidentsOf, type Gap } from '../../lib/incidents'
import { keyOf } from '../../lib/map'
import { Evidence } from '../overview/evidence'
import { Answer } from '../overview/page'
import { IncidentTable } from '../overview/table'
import { ChangeDialog, type Correction } from './dialog'
import { Reconnecting } from './labels'
import { Errors, Instances, Reads, Sends } from './tables'

export function ApplicationPage(): ReactNode {
  const { application: name } = useParams({ strict: false }) as { application: string }
  const t = useT()
  const query = useApplication(name)
  if (query.error instanceof ApiError && query.error.problem.status === 404) {
    const list = (
      <AppLink to="/applications" className="act">
        {t.pages.applications}
      </AppLink>
    )
    return (
      <StatusMessage tone="none" title={t.applications.notFound(name)} actions={list}>
        <p>{t.applications.notFoundText}</p>
      </StatusMessage>
    )
  }
  return <Loaded query={query}>{(d) => <Details key={name} detail={d} updatedAt={query.dataUpdatedAt} />}</Loaded>
}

function Details({ detail: d, updatedAt }: { detail: ApplicationDetail; updatedAt: number }): ReactNode {
  const t = useT()
  const w = t.applications
  const a = d.summary
  const [{ sel }, set] = useUrl()
  const activity = useApplicationActivity(a.name, useRange().range)
  const normal = useNormal()
  const firing = (useAlerts().data?.firing ?? []).filter((l) => a.groups.includes(l.alarm.labels.consumer_group))
  // The page names the application, and an outage's next step must not lead back here.
  const problems = incidentsOf({ found: d.findings, alerts: { firing } }, t).map((i) =>
    i.group || i.topic ? { ...i, application: undefined } : { ...i, page: '' },
  )
  const incidents = problems.filter((i) => i.severity !== 'notice')
  const selected = problems.find((i) => i.id === sel)
  const gaps: Gap[] =
    a.health === 'unknown' ? [{ id: 'coverage', text: d.findings.coverage.text || t.incidents.gaps.alerts }] : []
  return (
    <div className="split">
      <div className="grow overview application">
        <div className="head">
          <h1>{a.name}</h1>
          <span className="say" data-test="application-state">
            <span className={a.instances === 0 && incidents.length > 0 ? 'bad' : undefined}>
              {w.instanceCount(a.instances)}
            </span>
            {a.downSince > 0 && (
              <>
                {' · '}
                {w.lastLeft} <Time ms={a.downSince} />
              </>
            )}{' '}
            · {w.sources[a.source]}
          </span>
          <Actions detail={d} updatedAt={updatedAt} />
        </div>
        <Reconnecting complete={d.complete} />
        <section data-test="findings" aria-label={t.incidents.title}>
          {!onlySends(a) && <Answer incidents={incidents} gaps={gaps} />}
          <IncidentTable incidents={problems} label={t.incidents.title} />
          <div className="findings asides">
            {d.findings.omitted > 0 && <p className="dim">{t.findings.omitted(count(d.findings.omitted))}</p>}
            {normal.lines}
            <EndedFindings found={d.findings} action={normal.button} />
          </div>
        </section>
        <Errors activity={activity.data} />
        <Instances detail={d} activity={activity.data} />
        <Reads detail={d} />
        <Sends query={activity} />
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

function Actions({ detail, updatedAt }: { detail: ApplicationDetail; updatedAt: number }): ReactNode {
  const w = useT().applications
  const a = detail.summary
  const teamUser = useIsTeamUser()
  const [dialog, setDialog] = useState<Correction>()
  const button = (action: Correction, label: string): ReactNode => (
    <ActionButton test={action} danger={action === 'delete'} onClick={() => setDialog(action)}>
      {label}
    </ActionButton>
  )
  const map = (
    <AppLink to="/map" search={{ at: keyOf('application', a.name) }} className="act">
      {w.neighbors}
    </AppLink>
  )
  return (
    <>
      <PageActions before={<Freshness at={updatedAt} />} primary={map}>
        <CopyAs cli={() => cli(['application', 'show', a.name], {}, location.origin)} />
        {!teamUser && (
          <>
            {button('rename', w.actions.rename)}
            {button('merge', w.actions.merge)}
            {a.groups.length + a.producerGroups.length > 1 && button('split', w.actions.split)}
            {(!a.inferred || a.instances === 0) && button('delete', a.inferred ? w.forget : w.actions.delete)}
          </>
        )}
      </PageActions>
      {dialog && <ChangeDialog action={dialog} of={a} close={() => setDialog(undefined)} />}
    </>
  )
}
