// A heat map of messages by store time and duration. Dragging selects messages to compare.
import { useEffect, useRef, useState } from 'react'
import type { HeatCell, HeatMap } from '../../api/types'
import { now } from '../../app/live'
import { useZone } from '../../app/prefs'
import { useT } from '../../i18n'
import { count, duration } from '../../lib/format'
import { boxOf, columnOf, gridOf, rowOf, cellOpacity, type Box, type Grid } from '../../lib/heatmap'
import { stamp } from '../../lib/time'

const rowHeight = 13
const labelWidth = 76

type Props = { map: HeatMap; from: number; to: number; box?: Box; onSelect: (b: Box) => void }

export function HeatMapChart({ map, from, to, box, onSelect }: Props) {
  const t = useT()
  const zone = useZone()
  const area = useRef<SVGSVGElement>(null)
  const [width, setWidth] = useState(800)
  const [drag, setDrag] = useState<[number, number][] | undefined>()
  const [hovered, setHovered] = useState<HeatCell | undefined>()
  useEffect(() => {
    const watch = new ResizeObserver(([e]) => setWidth(Math.max(200, e.contentRect.width)))
    watch.observe(area.current!.parentElement!)
    return () => watch.disconnect()
  }, [])
  const g = gridOf(map.cells, from, to, map.widthMicros)
  const w = (width - labelWidth) / g.columns
  const cellPosition = (e: React.PointerEvent): [number, number] => {
    const r = area.current!.getBoundingClientRect()
    return [(e.clientX - r.left - labelWidth) / w, (e.clientY - r.top) / rowHeight]
  }
  const at = ([x, y]: [number, number]) =>
    map.cells.find((c) => columnOf(g, c) === Math.floor(x) && rowOf(g, c) === Math.floor(y))
  const finish = () => {
    if (drag) onSelect(boxOf(g, drag[0], drag[1]))
    setDrag(undefined)
  }
  const total = map.cells.reduce((n, c) => n + c.count, 0)
  const formatTime = (micros: number) => stamp(micros / 1000, zone, now(), map.widthMicros < 60e6 ? 's' : 'min')
  const chosen = drag ? boxOf(g, drag[0], drag[1]) : box
  return (
    <div className="pad" style={{ paddingBottom: 4 }} data-test="heatmap">
      <svg
        ref={area}
        width={width}
        height={g.rows * rowHeight}
        role="img"
        aria-label={t.analysis.heatLabel(count(total))}
        style={{ display: 'block', cursor: 'crosshair', touchAction: 'none' }}
        onPointerDown={(e) => (
          e.currentTarget.setPointerCapture(e.pointerId),
          setDrag([cellPosition(e), cellPosition(e)])
        )}
        onPointerMove={(e) => (setHovered(at(cellPosition(e))), drag && setDrag([drag[0], cellPosition(e)]))}
        onPointerUp={finish}
        onPointerLeave={() => setHovered(undefined)}
      >
        {Array.from(
          { length: g.rows },
          (_, row) =>
            row % 3 === (g.rows - 1) % 3 && (
              <text
                key={row}
                x={labelWidth - 8}
                y={row * rowHeight + 10}
                textAnchor="end"
                fontSize="11"
                fill="var(--dim)"
              >
                {duration(Number((2 ** (g.least + g.rows - 1 - row)).toPrecision(1)))}
              </text>
            ),
        )}
        <rect x={labelWidth} y={0} width={w * g.columns} height={g.rows * rowHeight} fill="var(--side)" />
        {map.cells.map((c) => (
          <Cell key={`${c.atMicros}/${c.leastMicros}`} g={g} c={c} w={w} />
        ))}
        {chosen && <SelectionFrame g={g} box={chosen} w={w} />}
      </svg>
      <div className="row between dim" style={{ fontSize: 11, lineHeight: '18px', paddingLeft: labelWidth }}>
        <span className="mono">{formatTime(from)}</span>
        <span role="status">
          {hovered
            ? `${t.analysis.cell(count(hovered.count), formatTime(hovered.atMicros), duration(hovered.leastMicros), duration(hovered.leastMicros * 2))}${hovered.failed ? ` · ${t.analysis.cellFailed(count(hovered.failed))}` : ''}`
            : t.analysis.heatHint}
        </span>
        <span className="mono">{formatTime(to)}</span>
      </div>
    </div>
  )
}

/** Draws one cell. A red bar at the bottom shows the share that failed on the first attempt. */
function Cell({ g, c, w }: { g: Grid; c: HeatCell; w: number }) {
  const x = labelWidth + columnOf(g, c) * w
  const y = rowOf(g, c) * rowHeight
  const failed = c.failed ? Math.max(3, (c.failed / c.count) * (rowHeight - 1)) : 0
  return (
    <>
      <rect
        x={x}
        y={y}
        width={Math.max(1, w - 1)}
        height={rowHeight - 1}
        fill="var(--send)"
        opacity={cellOpacity(c.count, g.maxCount)}
      />
      {failed > 0 && (
        <rect x={x} y={y + rowHeight - 1 - failed} width={Math.max(1, w - 1)} height={failed} fill="var(--bad)" />
      )}
    </>
  )
}

function SelectionFrame({ g, box, w }: { g: Grid; box: Box; w: number }) {
  const x = labelWidth + ((box.from - g.from) / g.width) * w
  const top = g.rows - (Math.log2(box.most) - g.least)
  const bottom = g.rows - (Math.log2(box.least) - g.least)
  return (
    <rect
      x={x}
      y={top * rowHeight}
      width={Math.max(2, ((box.to - box.from) / g.width) * w)}
      height={(bottom - top) * rowHeight}
      fill="none"
      stroke="var(--text)"
      strokeWidth="2"
      data-test="box"
    />
  )
}
