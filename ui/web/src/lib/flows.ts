// Names, figures and tree lines for the funnel of a flow.
import type { FlowStep, FunnelRow } from '../api/flows'
import { count } from './format'

/** Returns a step as the API and the URL spell it: "orders" or "orders/paid". */
export const stepName = (s: FlowStep): string => (s.tag ? `${s.topic}/${s.tag}` : s.topic)

/** Reports whether a step covers the named one. A step without a tag covers every tag of its topic. */
export const covers = (s: FlowStep, name = ''): boolean =>
  name === stepName(s) || (!s.tag && name.startsWith(s.topic + '/'))

/** Formats one of a row's counts. A count from a sample is scaled up, and marked with ~. */
export const estimate = (row: Pick<FunnelRow, 'exact' | 'oneIn'>, n: number): string =>
  row.exact ? count(n) : `~${count(n * row.oneIn)}`

/** Returns the reason that lists the keys of a row's headline, or undefined for those that have stopped. */
export function mainReason(row: Pick<FunnelRow, 'worsened' | 'twice' | 'late'>): string | undefined {
  if (row.worsened) return undefined
  if (row.twice > 0) return 'twice'
  return row.late > 0 ? 'underway' : undefined
}

/** A part of a tree's lines: │, nothing, ├ or └. */
export type Guide = 'through' | 'blank' | 'branch' | 'last'

/** Returns the lines before each row of a tree, given the rows' depths in preorder. */
export function treeGuides(depths: number[]): Guide[][] {
  const hasSibling = (i: number, depth: number): boolean => depths.slice(i + 1).find((d) => d <= depth) === depth
  return depths.map((depth, i) =>
    Array.from({ length: depth }, (_, level): Guide => {
      const continues = hasSibling(i, level + 1)
      if (level + 1 < depth) return continues ? 'through' : 'blank'
      return continues ? 'branch' : 'last'
    }),
  )
}
