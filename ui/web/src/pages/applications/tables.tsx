// The tables of an application's page.
import type { UseQueryResult } from '@tanstack/react-query'
import { useState, type ReactNode } from 'react'
import type { ApplicationActivity, ApplicationDetail } from '../../api/applications'
import { Health } from '../../components/health'
import { Age, AppLink, ApplicationName, GroupName, Time, TimeAge, TopicName } from '../../components/inline'
import { IncompleteWarning, Loaded } from '../../components/states'
import { useT } from '../../i18n'
import { count, rate } from '../../lib/format'

const initialRows = 12
const dash = <span className="dim">–</span>

type Cell<R> = { label: string; width?: number | string; num?: boolean; render: (r: R) => ReactNode }

/** A short table. Further rows are shown on request. */
function Rows<R>({ rows, cells, rowKey }: { rows: R[]; cells: Cell<R>[]; rowKey: (r: R) => string }): ReactNode {
  const w = useT().teams
  const [expanded, setExpanded] = useState(false)
  return (
    <>
      <table className="plain-table">
        <thead>
          <tr>
            {cells.map((c) => (
              <th key={c.label} scope="col" className={c.num ? 'num' : undefined} style={{ width: c.width }}>
                {c.label}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, expanded ? undefined : initialRows).map((r) => (
            <tr key={rowKey(r)}>
              {cells.map((c) => (
                <td key={c.label} className={c.num ? 'num' : undefined}>
                  {c.render(r)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {!expanded && rows.length > initialRows && (
        <button type="button" className="act quiet" onClick={() => setExpanded(true)}>
          {w.showAll(count(rows.length))}
        </button>
      )}
    </>
  )
}

function Section(p: { title: string; test: string; note?: ReactNode; children: ReactNode }): ReactNode {
  return (
    <section className="part" data-test={p.test}>
      <div className="sect-head">
        <h2>{p.title}</h2>
        <span className="dim">{p.note}</span>
      </div>
      {p.children}
    </section>
  )
}

const joined = (all: ReactNode[]): ReactNode =>
  all.length === 0
    ? dash
    : all.map((item, i) => (
        <span key={i}>
          {i > 0 && ', '}
          {item}
        </span>
      ))

const number = (n: number | null | undefined): ReactNode => (n ? count(n) : <span className="dim">{n ?? '?'}</span>)

type Instance = ApplicationDetail['instances'][number]

export function Instances({ detail: d, activity }: { detail: ApplicationDetail; activity?: ApplicationActivity }) {
  const w = useT().applications
  const versionOf = (i: Instance): string | undefined =>
    i.clients.map((id) => activity?.services[id]?.version).find(Boolean)
  const rows = [...d.instances, ...d.departed.toReversed()]
  const deployment = d.summary.lastDeployment
  const note = deployment && (
    <>
      {w.lastDeployment} <TimeAge ms={deployment.to} /> · {w.replaced(deployment.started, deployment.stopped)}
    </>
  )
  const cells: Cell<Instance>[] = [
    {
      label: w.instance,
      render: (i) =>
        i.leftAt ? (
          <span className="mono dim">{i.id}</span>
        ) : (
          <AppLink to="/clients" search={{ q: i.id }} className="mono" title={i.clients.join('\n')}>
            {i.id}
          </AppLink>
        ),
    },
    {
      label: w.state,
      width: 240,
      render: (i) =>
        i.leftAt ? (
          <>
            ○ {w.left} <TimeAge ms={i.leftAt} />
          </>
        ) : (
          <>● {w.connected}</>
        ),
    },
    ...(rows.some(versionOf) ? [{ label: w.version, width: 110, render: (i: Instance) => versionOf(i) ?? dash }] : []),
    { label: w.sdk, width: 150, render: (i) => joined(i.sdks) },
    { label: w.groups, width: 80, num: true, render: (i) => (i.leftAt ? dash : number(i.groups.length)) },
    { label: w.connectedAt, width: 150, num: true, render: (i) => <Time ms={i.connectedAt} /> },
  ]
  return (
    <Section title={w.instances} test="instances" note={note}>
      {rows.length === 0 ? (
        <p className="dim">{w.noInstances}</p>
      ) : (
        <Rows rows={rows} cells={cells} rowKey={(i) => `${i.clients[0]} ${i.addr} ${i.leftAt}`} />
      )}
    </Section>
  )
}

export function Reads({ detail }: { detail: ApplicationDetail }): ReactNode {
  const t = useT()
  const w = t.applications
  if (detail.reads.length === 0) return null
  const failures = (group: string, n: number | null | undefined): ReactNode =>
    n ? (
      <AppLink to="/dlq/$group" params={{ group }}>
        {count(n)}
      </AppLink>
    ) : (
      number(n)
    )
  const cells: Cell<ApplicationDetail['reads'][number]>[] = [
    {
      label: t.deadLetters.group,
      render: (g) => (
        <>
          <GroupName name={g.name} />
          {g.sharedWith.length > 0 && <span className="dim"> {w.sharedWith(g.sharedWith.join(', '))}</span>}
        </>
      ),
    },
    {
      label: t.topics.name,
      width: '24%',
      render: (g) => joined(g.topics.map((name) => <TopicName key={name} name={name} />)),
    },
    { label: t.lists.groups.health, width: 96, render: (g) => <Health health={g.status.health} /> },
    { label: t.groups.consumers, width: 84, num: true, render: (g) => number(g.consumers) },
    { label: t.groups.lag, width: 76, num: true, render: (g) => number(g.lagMessages) },
    { label: t.lists.groups.failures, width: 112, num: true, render: (g) => failures(g.name, g.status.failures) },
    { label: t.deadLetters.deadLetters, width: 108, num: true, render: (g) => failures(g.name, g.status.deadLetters) },
  ]
  return (
    <Section title={w.reads} test="reads">
      <Rows rows={detail.reads} cells={cells} rowKey={(g) => g.name} />
    </Section>
  )
}

export function Sends({ query }: { query: UseQueryResult<ApplicationActivity> }): ReactNode {
  const t = useT()
  const w = t.applications
  const cells: Cell<ApplicationActivity['sends'][number]>[] = [
    { label: t.topics.name, render: (s) => <TopicName name={s.topic} /> },
    { label: w.readBy, render: (s) => joined(s.readers.map((name) => <ApplicationName key={name} name={name} />)) },
    { label: t.map.rate, width: 100, num: true, render: (s) => rate(s.perSecond) },
    { label: t.map.messages, width: 100, num: true, render: (s) => number(s.messages) },
    { label: w.rejected, width: 96, num: true, render: (s) => number(s.rejected) },
  ]
  return (
    <Section title={w.sends} test="sends" note={w.inRange}>
      <Loaded query={query} rows={2}>
        {({ sends, answer, reason, coverage }) =>
          sends.length > 0 ? (
            <>
              <IncompleteWarning coverage={coverage} />
              <Rows rows={sends} cells={cells} rowKey={(s) => s.topic} />
            </>
          ) : (
            <p className="dim">{answer === 'failed' || answer === 'not-recorded' ? `? ${reason}` : w.noSends}</p>
          )
        }
      </Loaded>
    </Section>
  )
}

/** Lists the errors that the handlers have reported. It renders nothing if there are none. */
export function Errors({ activity }: { activity?: ApplicationActivity }): ReactNode {
  const t = useT()
  const w = t.applications
  if (!activity?.errors.length) return null
  const cells: Cell<ApplicationActivity['errors'][number]>[] = [
    {
      label: t.handlers.error,
      render: (e) => (
        <AppLink to="/messages/$id" params={{ id: e.example }} search={{ tab: 'handler' }}>
          {e.text}
        </AppLink>
      ),
    },
    { label: t.deadLetters.group, width: 240, render: (e) => <GroupName name={e.group} /> },
    { label: t.map.messages, width: 100, num: true, render: (e) => count(e.messages) },
    { label: t.deadLetters.causes.newest, width: 130, num: true, render: (e) => <Age ms={e.lastMicros / 1000} /> },
  ]
  return (
    <Section title={w.errors} test="errors" note={w.errorsNote}>
      <Rows rows={activity.errors} cells={cells} rowKey={(e) => `${e.group} ${e.text} ${e.example}`} />
    </Section>
  )
}
