// Replicated broker groups: their leaders and each replica's lag.
import type { ReactNode } from 'react'
import type { BrokerGroup, Replica, ChangeProgress } from '../../api/types'
import { useT } from '../../i18n'
import { isUnreachable, maxNormalLag } from '../../lib/cluster'
import { count } from '../../lib/format'
import { Age } from '../../components/inline'

export function BrokerGroupTable({
  groups,
  actions,
}: {
  groups: BrokerGroup[]
  actions?: (g: BrokerGroup) => ReactNode
}) {
  const t = useT()
  return (
    <div className="scroll-x" tabIndex={0} role="group" aria-label={t.overview.brokerGroups}>
      <table className="plain-table tight">
        <thead>
          <tr>
            <th scope="col">{t.overview.broker}</th>
            <th scope="col">{t.overview.leader}</th>
            <th scope="col" className="num">
              {t.overview.term}
            </th>
            <th scope="col" className="num">
              {t.overview.commitIndex}
            </th>
            <th scope="col">{t.overview.replicas}</th>
            {actions && <th scope="col">{t.cluster.actions}</th>}
          </tr>
        </thead>
        <tbody>
          {groups.map((g) => (
            <tr key={g.name} data-test={g.name}>
              <td className="nowrap">{g.name}</td>
              <td>
                {g.stopped ? (
                  <span className="bad" title={g.stopped}>
                    ✕ {t.overview.replicaStopped}
                  </span>
                ) : (
                  <Leader group={g} />
                )}
              </td>
              <td className="num">{count(g.term)}</td>
              <td className="num">{count(g.commitIndex)}</td>
              <td>
                <span className="row wrap">
                  {g.members.map((m) => (
                    <ReplicaTag key={m.id} replica={m} own={m.id === g.member} />
                  ))}
                </span>
              </td>
              {actions && (
                <td>
                  <span className="row">{actions(g)}</span>
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

/** Shows the progress of topology changes, such as adding a broker group or draining a node. */
export function Changes({ changes }: { changes: ChangeProgress[] }) {
  const t = useT()
  const tones: Record<string, string> = { failed: 'bad', running: 'warn' }
  return (
    <ul className="list" style={{ padding: '4px 16px 10px' }} data-test="cluster-changes">
      {changes.map((c) => (
        <li key={c.kind + c.subject}>
          <span className={'tag nowrap ' + (tones[c.state] ?? '')}>
            {t.overview.changeKinds[c.kind] ?? c.kind}: {t.overview.changeStates[c.state] ?? c.state}
            {c.state === 'running' && ` ${c.percent}%`}
          </span>
          <span className="grow" style={{ overflowWrap: 'anywhere' }}>
            {c.text}
          </span>
        </li>
      ))}
    </ul>
  )
}

function Leader({ group }: { group: BrokerGroup }) {
  const t = useT()
  const leader = group.members.find((m) => m.id === group.leader)
  if (!leader)
    return (
      <span className="bad">
        ✕ {t.overview.noLeader}
        {group.noLeaderSince ? (
          <>
            {' '}
            · <Age ms={group.noLeaderSince} />
          </>
        ) : null}
      </span>
    )
  return (
    <span className="mono nowrap" title={leader.addr}>
      {t.overview.replica(leader.id)} · {leader.addr}
    </span>
  )
}

function ReplicaTag({ replica: m, own }: { replica: Replica; own: boolean }) {
  const t = useT()
  const unreachable = isUnreachable(m)
  const tone = unreachable
    ? 'bad'
    : m.state === 'leader'
      ? 'ok'
      : m.lagEntries > maxNormalLag || m.state === 'snapshot'
        ? 'warn'
        : ''
  const state = t.overview.replicaStates[m.state] ?? m.state
  return (
    <span
      className={'tag nowrap ' + tone}
      title={m.lagEntries < 0 ? m.addr : `${m.addr} · ${t.overview.replicaEntry(count(m.matchIndex))}`}
    >
      {unreachable ? '✕ ' : m.state === 'leader' ? '✓ ' : ''}
      {t.overview.replica(m.id)}
      {own && ` (${t.overview.thisNode})`}: {unreachable ? t.overview.unreachable : state}
      <ReplicaLag replica={m} />
    </span>
  )
}

/**
 * Shows a replica's lag, if any. The lag is unknown if the replica has been down since the leader
 * was elected.
 */
const usualLag = 100 // entries; a healthy follower trails its leader on purpose

export function ReplicaLag({ replica: { lagEntries: n } }: { replica: Replica }) {
  const t = useT()
  if (n >= 0 && n <= usualLag) return null
  return <> · {n < 0 ? t.overview.replicaLagUnknown : t.overview.replicaLag(count(n))}</>
}
