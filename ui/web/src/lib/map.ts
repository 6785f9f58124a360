// Filtering and layout for the message flow map.
import dagre from '@dagrejs/dagre'
import type { MapEdge, MapNode, TrafficMap } from '../api/types'

export const highFailureRatio = 0.05
export const maxDrawnEdges = 80 // more would be unreadable

/** The sizes of a layout, in px. */
export type Spacing = { nodeHeight: number; nodesep: number; edgesep: number; ranksep: number }
const roomy: Spacing = { nodeHeight: 34, nodesep: 14, edgesep: 20, ranksep: 56 }
export const tight: Spacing = { nodeHeight: 22, nodesep: 4, edgesep: 6, ranksep: 80 }

export const keyOf = (kind: string, name: string) => `${kind}:${name}`
export const nameOf = (key: string) => key.slice(key.indexOf(':') + 1)
export const fromOf = (l: MapEdge) => keyOf(l.fromKind, l.from)
export const toOf = (l: MapEdge) => keyOf(l.toKind, l.to)

/**
 * Returns the fraction of an edge's messages that failed. On an edge into a topic, these are rejected sends. On other
 * edges, they are messages that failed on the first attempt.
 */
export const failureRatio = (l: MapEdge) =>
  l.failed === 0 ? 0 : l.failed / (l.toKind === 'topic' ? l.messages + l.failed : Math.max(l.messages, l.failed))

/** Reports whether only a shared process or host suggests an edge. */
export const isGuess = (l: MapEdge): boolean => l.proof === 'process' || l.proof === 'host'

/** Reports whether an edge has independent figures. The others would count a producer's messages a second time. */
export const isMeasured = (l: MapEdge): boolean => !l.figuresOfProducer && !isGuess(l)

/** Returns the edges upstream and downstream of a node. */
export function edgesAround(lines: MapEdge[], at: string): MapEdge[] {
  const follow = (next: (l: MapEdge) => string, back: (l: MapEdge) => string) => {
    const seen = new Set([at])
    for (let grown = true; grown;) {
      grown = false
      for (const l of lines) {
        if (!seen.has(next(l)) || seen.has(back(l))) continue
        seen.add(back(l))
        grown = true
      }
    }
    return lines.filter((l) => seen.has(next(l)) && seen.has(back(l)))
  }
  return [...new Set([...follow(toOf, fromOf), ...follow(fromOf, toOf)])]
}

/**
 * Returns the edge with the highest failure ratio, among those with at least 10 failures and a
 * ratio of at least 1%.
 */
export function worstEdge(lines: MapEdge[]): MapEdge | undefined {
  const bad = lines.filter((l) => l.failed >= 10 && failureRatio(l) >= 0.01)
  return bad.sort((a, b) => failureRatio(b) - failureRatio(a))[0]
}

/**
 * Returns the topics that received messages but were not consumed. Returns none if the map is
 * truncated.
 */
export function unconsumedTopics(m: TrafficMap): string[] {
  const read = new Set(m.map.lines.filter((l) => l.fromKind === 'topic').map((l) => l.from))
  const sent = m.map.lines.filter((l) => l.toKind === 'topic' && l.messages > 0 && !read.has(l.to)).map((l) => l.to)
  return m.map.linesLeftOut > 0 ? [] : [...new Set(sent)].sort()
}

export type Graph = { nodes: MapNode[]; lines: MapEdge[] }

/** Returns the nodes at which some edges start or end. */
export function nodesOf(nodes: MapNode[], lines: MapEdge[]): MapNode[] {
  const used = new Set(lines.flatMap((l) => [fromOf(l), toOf(l)]))
  return nodes.filter((n) => used.has(keyOf(n.kind, n.name)))
}

/** Returns the edges that can be drawn, which those from a node to itself cannot. */
export const betweenNodes = (lines: MapEdge[]): MapEdge[] => lines.filter((l) => fromOf(l) !== toOf(l))

const maxColumns = 5

/**
 * Returns all edges between different nodes if there are at most `few`. Otherwise it returns the busiest that form trees of up to
 * five columns, which keeps every node readable. `lines` has the busiest first.
 */
export function backbone(lines: MapEdge[], few: number): MapEdge[] {
  const between = betweenNodes(lines)
  if (between.length <= few) return between
  const parents = new Map<string, string>()
  const heights = new Map<string, number>() // columns from a node to its farthest leaf
  const pathFrom = (key: string): string[] => (parents.has(key) ? [key, ...pathFrom(parents.get(key)!)] : [key])
  return between.filter((l) => {
    const [path, to] = [pathFrom(fromOf(l)), toOf(l)]
    const height = heights.get(to) ?? 1
    if (parents.has(to) || path.includes(to) || path.length + height > maxColumns) return false
    parents.set(to, fromOf(l))
    path.forEach((key, i) => heights.set(key, Math.max(heights.get(key) ?? 1, height + i + 1)))
    return true
  })
}

/** Returns up to `limit` nodes with their backbone: the troubled ones, their busiest senders, and then the busiest others. */
export function excerpt({ nodes, lines }: Graph, troubled: string[], limit: number): Graph {
  const all = new Set(nodes.map((n) => keyOf(n.kind, n.name)))
  const senders = troubled.flatMap((key) =>
    lines
      .filter((l) => toOf(l) === key)
      .slice(0, 1)
      .map(fromOf),
  )
  const kept = new Set([...new Set([...troubled, ...senders, ...all])].filter((key) => all.has(key)).slice(0, limit))
  return {
    nodes: nodes.filter((n) => kept.has(keyOf(n.kind, n.name))),
    lines: backbone(
      lines.filter((l) => kept.has(fromOf(l)) && kept.has(toOf(l))),
      limit,
    ),
  }
}

/** Marks the kind of a node that is drawn downstream of a focused application. The same node may also be drawn upstream. */
const downstream = '>'

/** Removes that mark from a node's key or kind. */
export const originOf = (key: string): string => (key.startsWith(downstream) ? key.slice(1) : key)

/**
 * Arranges the edges around an application in five columns: senders, the topics that it reads, itself, the topics that it sends to, and
 * their readers. It keeps the `limit` busiest edges, but none that would lead nowhere.
 */
export function neighborhood({ nodes, lines }: Graph, center: string, limit: number): Graph {
  const marked = (kind: string): string => downstream + kind
  const own = lines.filter((l) => fromOf(l) === center || toOf(l) === center).slice(0, limit / 2)
  const reads = own.filter((l) => toOf(l) === center)
  const sends = own.filter((l) => fromOf(l) === center)
  const further = lines.flatMap((l): MapEdge[] => {
    if (fromOf(l) === center || toOf(l) === center) return []
    if (reads.some((r) => fromOf(r) === toOf(l))) return [l]
    return sends.some((s) => toOf(s) === fromOf(l))
      ? [{ ...l, fromKind: marked(l.fromKind), toKind: marked(l.toKind) }]
      : []
  })
  const drawn = [...reads, ...sends.map((l) => ({ ...l, toKind: marked(l.toKind) })), ...further].slice(0, limit)
  return { nodes: nodesOf([...nodes, ...nodes.map((n) => ({ ...n, kind: marked(n.kind) }))], drawn), lines: drawn }
}

export type PlacedNode = { node: MapNode; key: string; x: number; y: number; w: number; h: number }
export type PlacedEdge = { line: MapEdge; path: string; x: number; y: number }
export type MapLayout = { width: number; height: number; nodes: PlacedNode[]; lines: PlacedEdge[] }

export function layoutMap(
  nodes: MapNode[],
  lines: MapEdge[],
  widthOf: (text: string) => number,
  label: (l: MapEdge) => string,
  { nodeHeight, nodesep, edgesep, ranksep }: Spacing = roomy,
): MapLayout {
  const g = new dagre.graphlib.Graph({ multigraph: false })
  g.setGraph({ rankdir: 'LR', nodesep, edgesep, ranksep, marginx: 16, marginy: 12 })
  g.setDefaultEdgeLabel(() => ({}))
  for (const node of nodes)
    g.setNode(keyOf(node.kind, node.name), { width: widthOf(node.name) + 34, height: nodeHeight })
  for (const l of lines)
    g.setEdge(fromOf(l), toOf(l), {
      width: widthOf(label(l)) + 8,
      height: 16,
      labelpos: 'c',
      weight: l.proof === 'recorded' ? 2 : 1,
    })
  dagre.layout(g)
  const size = g.graph() as { width?: number; height?: number }
  return {
    width: Math.ceil(size.width ?? 0),
    height: Math.ceil(size.height ?? 0),
    nodes: nodes.map((node) => {
      const key = keyOf(node.kind, node.name)
      const p = g.node(key) as { x: number; y: number; width: number; height: number }
      return { node, key, x: p.x - p.width / 2, y: p.y - p.height / 2, w: p.width, h: p.height }
    }),
    lines: lines.map((line) => {
      const e = g.edge(fromOf(line), toOf(line)) as { points: Point[]; x: number; y: number }
      return { line, path: curve(e.points), x: e.x, y: e.y }
    }),
  }
}

type Point = { x: number; y: number }

/**
 * Returns an SVG path that curves through the midpoint of each segment, which rounds the corners.
 */
export function curve(points: Point[]): string {
  const [first, ...rest] = points
  if (!first) return ''
  const at = (p: Point) => `${p.x.toFixed(1)} ${p.y.toFixed(1)}`
  let d = `M${at(first)}`
  rest.forEach((p, i) => {
    const next = rest[i + 1]
    d += next ? `Q${at(p)} ${at({ x: (p.x + next.x) / 2, y: (p.y + next.y) / 2 })}` : `L${at(p)}`
  })
  return d
}
