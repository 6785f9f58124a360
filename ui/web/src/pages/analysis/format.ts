// Formats comparison results.
import { now } from '../../app/live'
import type { Dictionary } from '../../i18n'
import { stamp, type Zone } from '../../lib/time'

const prefix = 'property:'
const fieldPrefix = 'body:'

/** Formats a percentage without rounding a partial share to 0% or 100%. */
export function percent(n: number, of: number): string {
  const share = (100 * n) / Math.max(1, of)
  const text =
    n === of && of > 0 ? '100' : n === 0 ? '0' : share > 99 ? '> 99' : share < 1 ? '< 1' : String(Math.round(share))
  return `${text}%`.replaceAll(' ', '\u00a0')
}

type AttributeValue = { attribute: string; value: string }

export const attributeLabel = (f: AttributeValue, t: Dictionary) =>
  f.attribute.startsWith(prefix)
    ? t.analysis.property(f.attribute.slice(prefix.length))
    : f.attribute.startsWith(fieldPrefix)
      ? t.bodies.field(f.attribute.slice(fieldPrefix.length))
      : (t.analysis.attributes[f.attribute] ?? f.attribute)

export function valueLabel(f: AttributeValue, t: Dictionary, zone: Zone): string {
  if (f.value === '') return t.analysis.noValue
  return f.attribute === 'time' ? stamp(Number(f.value) / 1000, zone, now(), 'min') : f.value
}
