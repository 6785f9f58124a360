// Draws change markers on a chart: a dashed line with a diamond, or with a bar that spans a
// repeating change.
import type uPlot from 'uplot'
import type { Change } from '../api/changes'

const size = 4

export type Colors = { normal: string; severe: string }

const severe = ['restarts', 'alarm', 'node-silent', 'log-failed', 'log-damaged', 'deleted-unread']

export function drawMarkers(u: uPlot, changes: Change[], colors: Colors) {
  const { left, top, width, height } = u.bbox
  const ratio = devicePixelRatio
  const c = u.ctx
  c.save()
  c.beginPath()
  c.rect(left, top - size * ratio, width, height + size * ratio)
  c.clip()
  for (const change of changes) {
    const x = u.valToPos(change.atMicros / 1000, 'x', true)
    c.strokeStyle = c.fillStyle = severe.includes(change.kind) ? colors.severe : colors.normal
    c.lineWidth = ratio
    c.setLineDash([3 * ratio, 3 * ratio])
    c.beginPath()
    c.moveTo(x, top)
    c.lineTo(x, top + height)
    c.stroke()
    if (change.everyMicros > 0) {
      c.fillRect(x, top, Math.max(ratio, u.valToPos(change.toMicros / 1000, 'x', true) - x), 3 * ratio)
      continue
    }
    const s = size * ratio
    c.beginPath()
    c.moveTo(x, top - s)
    c.lineTo(x + s, top)
    c.lineTo(x, top + s)
    c.lineTo(x - s, top)
    c.fill()
  }
  c.restore()
}
