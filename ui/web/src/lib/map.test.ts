import { describe, expect, it } from 'vitest'
import type { MapEdge, TrafficMap } from '../api/types'
import {
  backbone,
  excerpt,
  neighborhood,
  edgesAround,
  failureRatio,
  fromOf,
  isMeasured,
  layoutMap,
  toOf,
  unconsumedTopics,
  worstEdge,
} from './map'

const line = (from: string, to: string, more: Partial<MapEdge> = {}): MapEdge => {
  const [fromKind = '', fromName = ''] = from.split(':')
  const [toKind = '', toName = ''] = to.split(':')
  return {
    fromKind,
    from: fromName,
    toKind,
    to: toName,
    messages: 100,
    perSecond: 1,
    failed: 0,
    p99Micros: 0,
    messagesMeasured: 0,
    proofText: '',
    proof: 'recorded',
    messagesTraced: 0,
    ...more,
  }
}

const lines = [
  line('producer:checkout', 'topic:orders'),
  line('topic:orders', 'group:billing', { failed: 12 }),
  line('group:billing', 'topic:payments', { proof: 'trace' }),
  line('topic:payments', 'group:mail'),
  line('topic:orders', 'group:audit'),
  line('producer:other', 'topic:alone', { failed: 300 }),
]
const mapOf = (l: MapEdge[], linesLeftOut = 0) =>
  ({ map: { lines: l, nodes: [], linesLeftOut } }) as unknown as TrafficMap

describe('the map', () => {
  it('gives no rate to a guess, or to an edge that repeats a producer’s', () => {
    const sends = [{}, { proof: 'process' }, { proof: 'keys', figuresOfProducer: true }] as Partial<MapEdge>[]
    expect(sends.map((more) => isMeasured(line('group:billing', 'topic:payments', more)))).toEqual([true, false, false])
  })
  it('keeps only the edges upstream and downstream of a node', () => {
    const names = edgesAround(lines, 'topic:payments').map((l) => `${fromOf(l)} ${toOf(l)}`)
    expect(names).toEqual([
      'producer:checkout topic:orders',
      'topic:orders group:billing',
      'group:billing topic:payments',
      'topic:payments group:mail',
    ])
    expect(edgesAround(lines, 'group:audit')).toHaveLength(2)
    expect(edgesAround(lines, 'topic:unknown')).toHaveLength(0)
  })

  it('terminates on cycles', () => {
    const circle = [line('topic:a', 'group:g'), line('group:g', 'topic:a')]
    expect(edgesAround(circle, 'topic:a')).toHaveLength(2)
    expect(
      layoutMap(
        [
          { kind: 'topic', name: 'a', clients: 0, deadLetters: 0 },
          { kind: 'group', name: 'g', clients: 1, deadLetters: 0 },
        ],
        circle,
        () => 40,
        () => '1',
      ).lines,
    ).toHaveLength(2)
  })

  it('finds the edge with the highest failure ratio', () => {
    // Rejected messages are not included in the stored count.
    expect(failureRatio(lines[5]!)).toBe(0.75)
    expect(worstEdge(lines)?.to).toBe('alone')
    expect(worstEdge(lines.slice(0, 5))?.to).toBe('billing')
    expect(worstEdge([line('topic:a', 'group:b', { messages: 9, failed: 9 })])).toBeUndefined()
  })

  it('lists unconsumed topics, unless the map is truncated', () => {
    expect(unconsumedTopics(mapOf(lines))).toEqual(['alone'])
    expect(unconsumedTopics(mapOf(lines, 3))).toEqual([])
  })

  it('places nodes from left to right without overlap', () => {
    const names = [...new Set(lines.flatMap((l) => [fromOf(l), toOf(l)]))]
    const nodes = names.map((n) => ({ kind: n.split(':')[0]!, name: n.split(':')[1]!, clients: 1, deadLetters: 0 }))
    const p = layoutMap(
      nodes,
      lines,
      (s) => s.length * 7,
      () => '1/s',
    )
    expect(p.nodes).toHaveLength(nodes.length)
    for (const a of p.nodes)
      for (const b of p.nodes)
        expect(a === b || a.x + a.w <= b.x || b.x + b.w <= a.x || a.y + a.h <= b.y || b.y + b.h <= a.y).toBe(true)
    const at = (key: string) => p.nodes.find((n) => n.key === key)!.x
    expect(at('producer:checkout')).toBeLessThan(at('topic:orders'))
    expect(at('group:billing')).toBeLessThan(at('topic:payments'))
  })
})

describe('applications', () => {
  const node = (kind: string, name: string) => ({ kind, name, clients: 1, deadLetters: 0 })
  const nodes = Array.from({ length: 12 }, (_, i) => node('application', `a${i}`))
  const ring = nodes.map((n, i) => line(`application:${n.name}`, `application:a${(i + 1) % 12}`))
  const ends = (all: MapEdge[]) => all.map((l) => `${l.from}>${l.to}`).join(' ')

  it('draws few edges whole, and breaks many into short trees', () => {
    expect(backbone(ring, 12)).toEqual(ring)
    expect(ends(backbone(ring, 11))).toBe('a0>a1 a1>a2 a2>a3 a3>a4 a5>a6 a6>a7 a7>a8 a8>a9 a10>a11')
  })
  it('keeps a troubled application and its sender in an excerpt', () => {
    const drawn = excerpt({ nodes, lines: ring }, ['application:a9', 'application:gone'], 3)
    expect(drawn.nodes.map((n) => n.name)).toEqual(['a0', 'a8', 'a9'])
    expect(ends(drawn.lines)).toBe('a8>a9')
  })
  it('draws a neighbor on both sides if it both sends and reads', () => {
    const around = [
      line('application:a0', 'topic:asks'),
      line('topic:asks', 'application:a1'),
      line('application:a1', 'topic:answers'),
      line('topic:answers', 'application:a0'),
    ]
    const all = [...nodes, node('topic', 'asks'), node('topic', 'answers')]
    const drawn = neighborhood({ nodes: all, lines: around }, 'application:a1', 80)
    const placed = layoutMap(
      drawn.nodes,
      drawn.lines,
      () => 50,
      () => '',
    ).nodes.toSorted((a, b) => a.x - b.x)
    expect(placed.map((n) => n.node.name)).toEqual(['a0', 'asks', 'a1', 'answers', 'a0'])
  })
})
