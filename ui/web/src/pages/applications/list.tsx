// /applications: all applications, the worst health first.
import { useNavigate } from '@tanstack/react-router'
import { useMemo, type ReactNode } from 'react'
import { useApplications, type Application } from '../../api/applications'
import { path } from '../../api/client'
import { rangeParamsOf, useUrl } from '../../app/url'
import { CopyAs, PageActions } from '../../components/actions'
import type { Column } from '../../components/column'
import { TeamFilter, TextFilter } from '../../components/filters'
import { Age, ApplicationName } from '../../components/inline'
import { Loaded, StatusMessage } from '../../components/states'
import { Table } from '../../components/table'
import { useT, type Dictionary } from '../../i18n'
import { hasIncident, hasProblem, healthRank, onlySends } from '../../lib/applications'
import { openTab } from '../../lib/base-path'
import { cli } from '../../lib/cli'
import { count } from '../../lib/format'
import { ofFinding } from '../../lib/incidents'
import { ApplicationHealth, Reconnecting } from './labels'

const problemOf = (a: Application): string => (a.problem ? ofFinding(a.problem).observation : '')

function useColumns(): Column<Application>[] {
  const t = useT()
  return useMemo(() => {
    const w = t.applications
    const number = (id: string, label: string, value: (a: Application) => number, width = 90): Column<Application> => ({
      id,
      label,
      width,
      right: true,
      value,
      render: (a) => <span className={value(a) ? undefined : 'dim'}>{count(value(a))}</span>,
    })
    return [
      {
        id: 'name',
        label: w.application,
        width: 230,
        grow: 1,
        value: (a) => a.name,
        render: (a) => <ApplicationName name={a.name} />,
      },
      {
        id: 'health',
        label: t.lists.groups.health,
        width: 100,
        worstFirst: true,
        value: healthRank,
        render: (a) => <ApplicationHealth of={a} />,
      },
      {
        id: 'problem',
        label: t.incidents.problem,
        width: 200,
        grow: 3,
        value: problemOf,
        render: (a) => (
          <span className="two-lines" title={a.problem?.title}>
            {problemOf(a)}
          </span>
        ),
      },
      number('instances', w.instances, (a) => a.instances, 84),
      number('groups', w.groups, (a) => a.groups.length, 72),
      number('lag', t.groups.lag, (a) => a.lagMessages, 84),
      number('dead', t.deadLetters.deadLetters, (a) => a.deadLetters, 100),
      {
        id: 'deployed',
        label: w.deployed,
        width: 130,
        right: true,
        value: (a) => a.lastDeployment?.to ?? 0,
        render: (a) => (a.lastDeployment ? <Age ms={a.lastDeployment.to} /> : <span className="dim">–</span>),
      },
      {
        id: 'source',
        label: w.source,
        width: 84,
        value: (a) => (a.inferred ? w.inferred : w.declared),
        render: (a) => (
          <span className="dim" title={w.sources[a.source]}>
            {a.inferred ? w.inferred : w.declared}
          </span>
        ),
      },
      { id: 'sdks', label: w.sdk, width: 140, hidden: true, value: (a) => a.sdks.join(', ') },
      { id: 'team', label: t.teams.team, width: 110, hidden: true, value: (a) => a.teams.join(', ') },
      {
        id: 'names',
        label: t.pages.groups,
        width: 240,
        hidden: true, // the filter searches it all the same
        value: (a) => [...a.groups, ...a.producerGroups].join(' '),
      },
    ]
  }, [t])
}

function summaryOf(all: Application[], t: Dictionary): string {
  const w = t.lists.groups
  const incidents = all.filter(hasIncident).length
  const warnings = all.filter(hasProblem).length - incidents
  const unknown = all.filter((a) => a.health === 'unknown' && !onlySends(a)).length
  const instances = all.reduce((n, a) => n + a.instances, 0)
  return [
    t.applications.summary(count(all.length), count(instances)),
    incidents > 0 && w.withIncident(count(incidents)),
    warnings > 0 && w.withWarning(count(warnings)),
    unknown > 0 && w.withUnknownHealth(count(unknown)),
  ]
    .filter(Boolean)
    .join(' · ')
}

export function ApplicationsPage(): ReactNode {
  const t = useT()
  const w = t.applications
  const navigate = useNavigate()
  const [params] = useUrl()
  const query = useApplications(params.team)
  const columns = useColumns()
  const open = ({ name }: Application, newTab: boolean): void =>
    newTab
      ? void openTab(`/applications/${encodeURIComponent(name)}`)
      : void navigate({
          to: '/applications/$application',
          params: { application: name } as never,
          search: rangeParamsOf(params) as never,
        })
  return (
    <>
      <div className="head">
        <h1>{t.pages.applications}</h1>
        {query.data && <span className="say">{summaryOf(query.data.applications, t)}</span>}
        <PageActions>
          <CopyAs curl={() => path('/applications')} cli={() => cli(['application', 'list'], {}, location.origin)} />
        </PageActions>
      </div>
      <div className="strip">
        <TextFilter label={t.pages.applications} />
        <TeamFilter />
      </div>
      <Loaded query={query}>
        {({ applications, complete }) => (
          <>
            <Reconnecting complete={complete} />
            <Table
              rows={applications}
              columns={columns}
              rowKey={(a) => a.name}
              label={t.pages.applications}
              name="applications"
              filter={params.q}
              sort="health.desc"
              open={open}
              updatedAt={query.dataUpdatedAt}
              empty={
                applications.length > 0 ? (
                  <StatusMessage title={w.noneMatch(params.q ?? '')} />
                ) : (
                  <StatusMessage title={params.team ? t.lists.noneOfTeam(params.team) : w.empty}>
                    <p>{w.emptyText}</p>
                  </StatusMessage>
                )
              }
            />
          </>
        )}
      </Loaded>
    </>
  )
}
