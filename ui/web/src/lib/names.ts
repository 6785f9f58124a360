// Completes names in a text field.

/** Returns the distinct names that contain a text, ignoring case. An equal name comes first, then those that start with it. */
export function bestMatches(names: string[], text: string, limit: number): string[] {
  const lower = text.trim().toLowerCase()
  const rank = (name: string): number =>
    name.toLowerCase() === lower ? 0 : name.toLowerCase().startsWith(lower) ? 1 : 2
  return [...new Set(names)]
    .filter((name) => name.toLowerCase().includes(lower))
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, limit)
}

/** Splits a comma-separated list into its finished entries and the one that is being typed. */
export function lastEntry(list: string): [before: string, last: string] {
  const start = Math.max(list.lastIndexOf(','), list.lastIndexOf('，')) + 1
  return [start ? list.slice(0, start) + ' ' : '', list.slice(start).trim()]
}

export const maxShortName = 24 // characters

export const isLong = (name: string): boolean => name.length > maxShortName

/** Returns the class of an element that shows a name. In a table, a long name takes two lines. */
export const nameClass = (name: string): string => (isLong(name) ? 'name long' : 'name')
