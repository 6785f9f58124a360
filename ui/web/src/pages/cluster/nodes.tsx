// The table of nodes, with each one's version, disk and trail.
import type { Cluster, ClusterHealth, NodeHealth, NodeStatus } from '../../api/cluster'
import { useNow } from '../../app/live'
import { ActionButton } from '../../components/dialog'
import { Age } from '../../components/inline'
import { useT } from '../../i18n'
import { age, bytes, count, duration } from '../../lib/format'
import { PlainTable, problemTone, Section, Unknown, UnknownCells } from './section'
import type { TopologyAction } from './topology-dialogs'

type Props = { cluster: Cluster; health: ClusterHealth; act: (a: TopologyAction) => void }

export function Nodes({ cluster, health, act }: Props) {
  const t = useT()
  const w = t.cluster
  const canDrain = cluster.nodes.length > 1
  const columns = [w.node, w.state, w.version, t.overview.uptime, t.overview.disk, w.log, t.overview.trail]
  return (
    <Section title={w.nodes} test="nodes">
      <PlainTable label={w.nodes} columns={canDrain ? [...columns, w.actions] : columns}>
        {health.nodes.map((n) => {
          const drained = cluster.nodes.some((k) => k.id === n.id && k.drained)
          const kind = drained ? 'undrain' : 'drain'
          return (
            <tr key={n.id} data-test={`node-${n.id}`}>
              <td className="nowrap">
                {n.name} {n.id === cluster.node && <span className="dim">({t.overview.thisNode})</span>}
              </td>
              <td>
                <State node={n} /> {drained && <span className="tag">{w.drained}</span>}
              </td>
              <td>{n.version === 'earlier' ? w.earlierVersion : n.version || <Unknown />}</td>
              {n.status ? <StatusCells id={n.id} status={n.status} health={health} /> : <UnknownCells count={4} />}
              {canDrain && (
                <td>
                  <ActionButton test={kind} onClick={() => act({ kind, node: n.id })}>
                    {w[kind].open}
                  </ActionButton>
                </td>
              )}
            </tr>
          )
        })}
      </PlainTable>
    </Section>
  )
}

function State({ node }: { node: NodeHealth }) {
  const t = useT()
  if (node.status?.stopped) return <span className="bad">✕ {t.overview.replicaStopped}</span>
  if (node.status?.unfit) return <span className="bad">✕ {t.cluster.unfit}</span>
  if (node.reachable) return t.cluster.reachable
  return (
    <>
      <span className="bad nowrap">✕ {t.overview.unreachable}</span>{' '}
      {node.reportedAt > 0 && (
        <span className="dim nowrap">
          {t.cluster.lastReport} <Age ms={node.reportedAt} />
        </span>
      )}
    </>
  )
}

function StatusCells({ id, status: s, health }: { id: number; status: NodeStatus; health: ClusterHealth }) {
  const w = useT().cluster
  const now = useNow(5000)
  const tone = (prefix: string) => problemTone(health, id, (p) => p.code.startsWith(prefix))
  const used = `${Math.round(100 - (100 * s.diskFreeBytes) / s.diskTotalBytes)}%`
  return (
    <>
      <td className="nowrap">{w.duration(age(now - s.startedAt))}</td>
      <td className={tone('disk-')}>
        {s.diskTotalBytes > 0 ? (
          <span className="row nowrap" title={bytes(s.diskTotalBytes)}>
            <span className="meter" aria-hidden="true">
              <i style={{ width: used }} />
            </span>
            {w.diskUsed(used, bytes(s.diskFreeBytes))}
          </span>
        ) : (
          <Unknown />
        )}
      </td>
      <td className="nowrap">{bytes(s.logBytes)}</td>
      <td className={tone('trail-')} title={s.trail?.text}>
        <Trail trail={s.trail} />
      </td>
    </>
  )
}

function Trail({ trail }: { trail: NodeStatus['trail'] }) {
  const t = useT()
  const w = t.cluster.trail
  if (!trail) return <span className="dim">{w.off}</span>
  return (
    <>
      {trail.up ? w.lag(duration(trail.lagMicros)) : `✕ ${w.down}`}
      {trail.replica && (
        <span className={trail.replica === 'current' ? '' : 'warn'}>
          {' · '}
          {w.replica(t.overview.trailReplica[trail.replica] ?? trail.replica)}
        </span>
      )}
      {trail.notRecorded > 0 && <span className="warn"> · {t.overview.trailLost(count(trail.notRecorded))}</span>}
    </>
  )
}
