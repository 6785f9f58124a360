// Renders the map as SVG. The table below it has the same data for keyboard and screen reader
// users.
import { useCallback, useMemo } from 'react'
import type { MapEdge, MapNode } from '../../api/types'
import { useT, type Dictionary } from '../../i18n'
import { count, duration, rate, shorten } from '../../lib/format'
import {
  failureRatio,
  fromOf,
  highFailureRatio,
  isGuess,
  isMeasured,
  layoutMap,
  originOf,
  tight,
  toOf,
  type PlacedEdge,
  type PlacedNode,
} from '../../lib/map'
import { textWidth } from '../../lib/text-width'
import { percent } from '../analysis/format'

const maxNameLength = 96 // characters
const minScale = 0.5 // a smaller map would be unreadable, so it scrolls instead
const minCompactScale = 0.7
const maxScale = 1.25 // of a compact map, which grows to fill its place

export type Tone = 'bad' | 'warn' | 'own'

const failureTone = (l: MapEdge): Tone => (failureRatio(l) >= highFailureRatio ? 'bad' : l.failed > 0 ? 'warn' : 'own')
const rateLabel = (l: MapEdge): string => `${rate(l.perSecond)}/s`
const failureLabel = (l: MapEdge): string =>
  rateLabel(l) + (l.failed > 0 ? ` · ${percent(failureRatio(l) * 1e6, 1e6)} ✕` : '')

/** A node of a compact map leaves room for bold text and a sign, which it has while it has a problem. */
const widthOf = (name: string, compact: boolean): number =>
  (compact ? 1.2 : 1.05) * textWidth(shorten(name, maxNameLength))

export function Diagram({
  nodes,
  lines,
  at,
  fit,
  choose,
  tones,
}: {
  nodes: MapNode[]
  lines: MapEdge[]
  at: string | undefined
  fit: boolean // shrinks a map that is larger than the window
  choose: (key: string) => void
  /** The tones of the nodes that have a problem, by key. If given, the map is compact, and only they color it. */
  tones?: Map<string, Tone>
}) {
  const t = useT()
  const compact = tones !== undefined
  const label = useCallback(
    (l: MapEdge): string => {
      if (!isMeasured(l)) return isGuess(l) ? t.map.guessed : t.map.inferred
      return compact ? rateLabel(l) : failureLabel(l)
    },
    [compact, t],
  )
  const p = useMemo(
    () => layoutMap(nodes, lines, (s) => widthOf(s, compact), label, compact ? tight : undefined),
    [nodes, lines, label, compact],
  )
  return (
    <div className={fit ? 'flowmap fit' : 'flowmap'} data-test="map" tabIndex={0} role="group" aria-label={t.map.title}>
      <svg
        width={p.width}
        height={p.height}
        viewBox={`0 0 ${p.width} ${p.height}`}
        style={{
          minWidth: minScale * p.width,
          minHeight: (compact ? minCompactScale : minScale) * p.height,
          maxHeight: compact ? maxScale * p.height : undefined,
        }}
        aria-hidden="true"
      >
        <defs>
          {['own', 'warn', 'bad'].map((c) => (
            <marker
              key={c}
              id={`to-${c}`}
              viewBox="0 0 8 8"
              refX="7"
              refY="4"
              markerWidth="8"
              markerHeight="8"
              markerUnits="userSpaceOnUse"
              orient="auto"
            >
              <path d="M0 0L8 4L0 8Z" fill={`var(--${c})`} />
            </marker>
          ))}
        </defs>
        {p.lines.map((d) => (
          <Edge
            key={`${fromOf(d.line)} ${toOf(d.line)}`}
            drawn={d}
            label={label(d.line)}
            tone={compact ? 'own' : failureTone(d.line)}
            t={t}
          />
        ))}
        {p.nodes.map((n) => (
          <NodeBox
            key={n.key}
            placed={n}
            selected={n.key === at}
            choose={choose}
            tone={tones?.get(originOf(n.key))}
            dead={!compact && n.node.deadLetters > 0}
            hint={compact ? undefined : t.map.focus}
            t={t}
          />
        ))}
      </svg>
    </div>
  )
}

function Edge({
  drawn: { line: l, path, x, y },
  label,
  tone: c,
  t,
}: {
  drawn: PlacedEdge
  label: string
  tone: Tone
  t: Dictionary
}) {
  const half = textWidth(label) / 2 + 2
  const facts = [
    `${l.from} → ${l.to}`,
    isMeasured(l) && `${count(l.messages)} (${rate(l.perSecond)}/s)`,
    l.failed > 0 && `${t.map.failedText}: ${count(l.failed)}`,
    isMeasured(l) && l.messagesMeasured > 0 && `p99 ${duration(l.p99Micros)}`,
    l.proofText,
  ]
  return (
    <g className="way">
      <title>{facts.filter(Boolean).join('\n')}</title>
      <path d={path} className="near" />
      <path
        d={path}
        className="line"
        stroke={`var(--${c})`}
        strokeWidth={Math.min(5, 1.2 + Math.log10(1 + (isMeasured(l) ? l.perSecond : 0)))}
        strokeDasharray={isGuess(l) ? '5 4' : undefined}
        markerEnd={`url(#to-${c})`}
      />
      <rect className="under" x={x - half} y={y - 8} width={2 * half} height={16} rx={3} />
      <text x={x} y={y + 4} textAnchor="middle" className={c === 'own' ? 'dim' : c}>
        {label}
      </text>
    </g>
  )
}

function NodeBox({
  placed: { node, key, x, y, w, h },
  selected,
  choose,
  tone,
  dead,
  hint,
  t,
}: {
  placed: PlacedNode
  selected: boolean
  choose: (key: string) => void
  tone?: Tone
  dead: boolean
  hint?: string
  t: Dictionary
}) {
  const kind = originOf(node.kind)
  return (
    <g
      className={`node ${kind}${selected ? ' on' : ''}`}
      data-node={key}
      data-tone={tone}
      transform={`translate(${x.toFixed(1)},${y.toFixed(1)})`}
      onClick={() => choose(originOf(key))}
    >
      <title>
        {[`${t.map.kinds[kind]} ${node.name}`, dead && t.map.dead(count(node.deadLetters)), hint]
          .filter(Boolean)
          .join('\n')}
      </title>
      <rect width={w} height={h} rx={kind === 'topic' ? 3 : h / 2} />
      <text x={w / 2} y={h / 2 + 4} textAnchor="middle">
        {tone && `${tone === 'bad' ? '✕' : '!'} `}
        {shorten(node.name, maxNameLength)}
      </text>
      {dead && <circle cx={w - 6} cy={4} r={5} fill="var(--bad)" />}
    </g>
  )
}
