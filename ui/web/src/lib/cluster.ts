// What is wrong with the broker groups that a node has a member of. Pure.
import type { BrokerMember, ClusterNode, Node } from '../api/types'

/** The group's leader knows the member and does not hear of it. */
export const isSilent = (m: BrokerMember) => !m.active && m.state !== 'unknown'

/** Members that are not heard, each once: a node has the same number in all its groups. */
export const silentOf = (node: Node) => [...new Set(node.brokerGroups.flatMap((g) => g.members.filter(isSilent).map((m) => m.id)))].sort((a, b) => a - b)

/** Broker groups of several members that nobody leads, as far as this node knows. */
export const unledOf = (node: Node) => node.brokerGroups.filter((g) => g.members.length > 1 && !g.members.some((m) => m.id === g.leader)).map((g) => g.name)

/** Two nodes run different versions. What a node runs that does not answer is not known. */
export const versionsDiffer = (nodes: ClusterNode[]) => new Set(nodes.map((n) => n.version).filter(Boolean)).size > 1
