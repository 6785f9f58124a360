// Summarizes firing alerts for the overview's status line.
import type { AlarmLine, Overview } from '../api/types'

type Alarms = Pick<Overview, 'alarms' | 'alarmsFiring'>

/** Returns the rules and consumer groups of the firing alerts. */
export function toldOf(o: Alarms): { rules: Set<string>; groups: Set<string> } {
  const alarms = (o.alarms ?? []).map((l) => l.alarm)
  return { rules: new Set(alarms.map((a) => a.rule)), groups: new Set(alarms.flatMap((a) => a.labels.consumer_group ?? [])) }
}

/** Returns the names of the nodes that have a node-down alert. */
export const downOf = (o: Alarms): Set<string> => new Set((o.alarms ?? []).flatMap((l) => (l.alarm.rule === 'node-down' ? l.alarm.labels.instance ?? [] : [])))

export type Named = { line: AlarmLine; where: string[]; id?: string }

/**
 * Groups alerts by rule, up to the given number of rules, and counts the alerts that are left out.
 */
export function namedOf(o: Alarms, rules: number): { named: Named[]; more: number } {
  const named: Named[] = []
  let told = 0
  for (const line of o.alarms ?? []) {
    let n = named.find((x) => x.line.alarm.rule === line.alarm.rule)
    if (!n && named.length === rules) continue
    if (!n) named.push((n = { line, where: [], id: line.alarm.id }))
    else n.id = undefined // with several alerts, link to the list
    n.where.push(Object.values(line.alarm.labels).join(' '))
    told++
  }
  return { named, more: Math.max(0, (o.alarmsFiring ?? 0) - told) }
}
