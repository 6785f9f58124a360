// The definition of a table column.
import type { ReactNode } from 'react'
import { maxShortName } from '../lib/names'

export type Column<R> = {
  id: string
  label: string
  width: number
  grow?: number
  right?: boolean
  name?: (r: R) => string // the topic or group that it shows, for which it grows if that is long
  value: (r: R) => string | number // used for sorting, filtering and export
  render?: (r: R) => ReactNode
  worstFirst?: boolean // the first click sorts in descending order, as it does for numbers
  hidden?: boolean // hidden by default
  exported?: 'always' | 'never' // by default, a column is exported if it is shown
  unsortable?: boolean // the user cannot sort by this column
}

const monoCharWidth = 7.6
const cellPadding = 18
const minMonoWidth = 80
const maxMonoWidth = 340

/** Returns the width of a monospace text in characters. CJK takes two. */
export const monoCells = (text: string): number => text.length + (text.match(/[\u2e80-\uffff]/g)?.length ?? 0)

/** Returns the width in px at which a column shows the longest of some monospace texts whole, within a limit. */
export function monoWidth(texts: string[]): number {
  const longest = texts.reduce((most, text) => Math.max(most, monoCells(text)), 0)
  return Math.min(maxMonoWidth, Math.max(minMonoWidth, Math.ceil(longest * monoCharWidth) + cellPadding))
}

const longCharWidth = 6.8
const nameMargin = 32 // padding and a swatch
const maxNameWidth = 300

/** Returns the least width in px of a column, at which its long names fit into two lines. */
export function minWidth<R>(c: Column<R>, rows: R[]): number {
  const usual = c.grow ? 0.75 * c.width : c.width // it can shrink a little, before the table scrolls sideways
  const longest = c.name ? rows.reduce((most, r) => Math.max(most, c.name!(r).length), 0) : 0
  if (longest <= maxShortName) return usual
  return Math.max(usual, Math.min(maxNameWidth, Math.ceil((longest * longCharWidth) / 2) + nameMargin))
}
