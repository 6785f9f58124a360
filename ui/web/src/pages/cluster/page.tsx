// /cluster: the cluster's health, followed by its nodes, broker groups, retention, backups and certificates.
import { useState } from 'react'
import { useCluster, type Cluster, type ClusterHealth } from '../../api/cluster'
import { ActionButton } from '../../components/dialog'
import { Freshness, TimeAge } from '../../components/inline'
import { ErrorState, Skeleton, StatusMessage } from '../../components/states'
import { SiteState } from '../../app/site-banner'
import { useT } from '../../i18n'
import { BrokerGroupTable, Changes } from './broker-groups'
import { Certificates } from './certificates'
import { Nodes } from './nodes'
import { Retention } from './retention'
import { RetentionDialog } from './retention-dialog'
import { Section } from './section'
import { Summary } from './summary'
import { ThisNode } from './this-node'
import { TopologyDialog, type TopologyAction } from './topology-dialogs'

type Action = TopologyAction | { kind: 'retention' }

export function ClusterPage() {
  const t = useT()
  const query = useCluster()
  const [action, setAction] = useState<Action>()
  const close = () => setAction(undefined)
  const cluster = query.data
  const health = cluster?.health
  const self = health?.nodes.find((n) => n.id === (cluster?.node || 1))
  return (
    <>
      <div className="head">
        <h1>{t.pages.cluster}</h1>
        {self && !query.error && <span className="say">{t.cluster.seenBy(self.name)}</span>}
        <span className="acts">
          <Freshness at={query.dataUpdatedAt} />
        </span>
      </div>
      {/* Unlike other pages, this one hides old data after an error, because it could show a failed node as healthy. */}
      {query.error ? (
        <ErrorState error={query.error} retry={() => void query.refetch()} />
      ) : !cluster ? (
        <Skeleton />
      ) : health ? (
        <Body cluster={cluster} health={health} act={setAction} />
      ) : (
        <StatusMessage tone="none" title={t.cluster.starting}>
          <p>{t.cluster.startingText}</p>
        </StatusMessage>
      )}
      {action?.kind === 'retention'
        ? health && <RetentionDialog stored={health.retention} own={self?.status?.retention} close={close} />
        : action && cluster && <TopologyDialog action={action} cluster={cluster} close={close} />}
    </>
  )
}

function Body({ cluster, health, act }: { cluster: Cluster; health: ClusterHealth; act: (a: Action) => void }) {
  return (
    <div className="cluster">
      <Summary health={health} />
      <Nodes cluster={cluster} health={health} act={act} />
      {health.site && <Site site={health.site} />}
      {!health.site?.standby && <Groups cluster={cluster} act={act} />}
      <Retention health={health} edit={() => act({ kind: 'retention' })} />
      <Certificates health={health} />
      <Backups backups={health.backups} />
      <ThisNode />
    </div>
  )
}

function Site({ site }: { site: NonNullable<ClusterHealth['site']> }) {
  const w = useT().cluster.site
  return (
    <Section title={w.title} test="site">
      <p>
        <SiteState site={site} /> {w.next} <code>contrail site status</code>
      </p>
    </Section>
  )
}

function Groups({ cluster, act }: { cluster: Cluster; act: (a: Action) => void }) {
  const t = useT()
  const w = t.cluster
  if (cluster.node === 0)
    return (
      <Section title={t.overview.brokerGroups} test="broker-groups">
        <BrokerGroupTable groups={cluster.brokerGroups} />
        <p className="dim">{w.standalone}</p>
      </Section>
    )
  const add = (
    <ActionButton test="add-group" onClick={() => act({ kind: 'add-group' })}>
      {w.addGroup.open}
    </ActionButton>
  )
  return (
    <Section title={t.overview.brokerGroups} test="broker-groups" action={add}>
      <BrokerGroupTable
        groups={cluster.brokerGroups}
        actions={(g) =>
          (['leader', 'members'] as const).map((kind) => (
            <ActionButton key={kind} test={kind} disabled={!g.leader} onClick={() => act({ kind, group: g.name })}>
              {w[kind].open}
            </ActionButton>
          ))
        }
      />
      {cluster.changes.length > 0 && <Changes changes={cluster.changes} />}
    </Section>
  )
}

function Backups({ backups: b }: { backups: ClusterHealth['backups'] }) {
  const w = useT().cluster.backups
  return (
    <Section title={w.title} test="backups">
      <dl className="facts">
        <dt>{w.succeeded}</dt>
        <dd>{b.succeeded ? <TimeAge ms={b.succeeded} /> : w.none}</dd>
        {b.failed > 0 && (
          <>
            <dt>{w.failed}</dt>
            <dd>
              <TimeAge ms={b.failed} /> · <span className={b.failed > b.succeeded ? 'warn' : 'dim'}>{b.why}</span>
            </dd>
          </>
        )}
      </dl>
      <p className="dim">{w.how}</p>
    </Section>
  )
}
