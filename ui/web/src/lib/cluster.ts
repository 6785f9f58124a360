// Health checks for the broker groups that a node has replicas of.
import type { BrokerGroup, Replica, Node } from '../api/types'

/** Reports whether the leader has lost contact with this replica. */
export const isUnreachable = (m: Replica) => !m.active && m.state !== 'unknown'

/** The lag, in entries, above which a replica is out of sync. Less is normal while appends are in flight. */
export const maxNormalLag = 1000

export const isInSync = (m: Replica) => m.active && m.lagEntries >= 0 && m.lagEntries <= maxNormalLag

/** Describes a broker group after a replica is added, removed or both. An ID of 0 means none. */
export function afterReplicaChange(group: BrokerGroup, add: number, remove: number) {
  const kept = group.members.filter((m) => m.id !== remove && m.state !== 'learner')
  const added = add ? 1 : 0 // a new replica votes only once it has caught up
  const replicas = kept.length + added
  const inSync = kept.filter((m) => m.id === group.leader || isInSync(m)).length + added
  return { replicas, tolerated: Math.floor((replicas - 1) / 2), hasMajority: inSync > replicas / 2 }
}

/**
 * Returns the IDs of unreachable replicas, without duplicates. A node has the same ID in every
 * broker group.
 */
export const unreachableReplicas = (node: Node) =>
  [...new Set(node.brokerGroups.flatMap((g) => g.members.filter(isUnreachable).map((m) => m.id)))].sort((a, b) => a - b)

/** Returns the replicated broker groups for which this node knows no leader. A standby site needs none. */
export const leaderlessGroups = (node: Node) =>
  node.brokerGroups
    .filter((g) => !node.site?.standby && g.members.length > 1 && !g.members.some((m) => m.id === g.leader))
    .map((g) => g.name)
