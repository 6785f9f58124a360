// The first topics and consumer groups of a team, with links to all of them.
import type { ReactNode } from 'react'
import { useList } from '../../api/lists'
import { AppLink, GroupName, TopicName } from '../../components/inline'
import { Loaded } from '../../components/states'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { GroupState } from '../group/state'
import { Rate } from '../topics'

const limit = 8

export function Owned({ team }: { team: string }): ReactNode {
  const t = useT()
  const request = { team, system: 0, order: 'desc', limit }
  const groups = useList('group', { ...request, sort: 'lag', status: 1 })
  const topics = useList('topic', { ...request, sort: 'total' })
  return (
    <div className="grid2 team-owned">
      <section data-test="groups">
        <Heading title={t.teams.groups} to="/groups" team={team} total={groups.data?.total} />
        <Loaded query={groups} rows={3}>
          {({ rows }) => (
            <Rows
              labels={[t.groups.name, t.groups.state, t.groups.lag]}
              rows={rows.map((g) => ({
                key: g.name,
                name: <GroupName name={g.name} />,
                middle: <GroupState group={g} />,
                last: g.model === 'BROADCASTING' ? '–' : count(g.lagMessages),
              }))}
            />
          )}
        </Loaded>
      </section>
      <section data-test="topics">
        <Heading title={t.teams.topics} to="/topics" team={team} total={topics.data?.total} />
        <Loaded query={topics} rows={3}>
          {({ rows }) => (
            <Rows
              labels={[t.topics.name, t.topics.rate, t.topics.messages]}
              rows={rows.map((r) => ({
                key: r.name,
                name: <TopicName name={r.name} />,
                middle: <Rate value={r.perSecond} />,
                last: count(r.messages),
              }))}
            />
          )}
        </Loaded>
      </section>
    </div>
  )
}

function Heading({ title, to, team, total }: { title: string; to: string; team: string; total?: number }): ReactNode {
  const w = useT().teams
  return (
    <div className="sect-head">
      <h2>{title}</h2>
      {!!total && (
        <AppLink to={to} search={{ team }} className="dim">
          {w.showAll(count(total))}
        </AppLink>
      )}
    </div>
  )
}

type Row = { key: string; name: ReactNode; middle: ReactNode; last: ReactNode }

function Rows({ labels, rows }: { labels: string[]; rows: Row[] }): ReactNode {
  const w = useT().teams
  if (rows.length === 0) return <p className="dim">{w.ownsNone}</p>
  return (
    <table className="plain-table">
      <thead>
        <tr>
          {labels.map((label, i) => (
            <th key={label} scope="col" className={i ? 'num' : undefined}>
              {label}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((r) => (
          <tr key={r.key}>
            <td>{r.name}</td>
            <td className="num">{r.middle}</td>
            <td className="num">{r.last}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
