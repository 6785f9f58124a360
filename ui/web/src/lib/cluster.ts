// Health checks for the broker groups that a node has replicas of.
import type { Replica, ClusterNode, Node } from '../api/types'

/** Reports whether the leader has lost contact with this replica. */
export const isUnreachable = (m: Replica) => !m.active && m.state !== 'unknown'

/**
 * Returns the IDs of unreachable replicas, without duplicates. A node has the same ID in every
 * broker group.
 */
export const unreachableReplicas = (node: Node) =>
  [...new Set(node.brokerGroups.flatMap((g) => g.members.filter(isUnreachable).map((m) => m.id)))].sort((a, b) => a - b)

/** Returns the replicated broker groups for which this node knows no leader. */
export const leaderlessGroups = (node: Node) =>
  node.brokerGroups.filter((g) => g.members.length > 1 && !g.members.some((m) => m.id === g.leader)).map((g) => g.name)

/** Reports whether nodes run different versions. Unreachable nodes are ignored. */
export const versionsDiffer = (nodes: ClusterNode[]) => new Set(nodes.map((n) => n.version).filter(Boolean)).size > 1
