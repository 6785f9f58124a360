// What alarms tell on the first page: each rule once, and nothing that they tell already twice. Pure.
import type { AlarmLine, Overview } from '../api/types'

type Alarms = Pick<Overview, 'alarms' | 'alarmsFiring'>

/** Rules and consumer groups of the alarms that the overview has. */
export function toldOf(o: Alarms): { rules: Set<string>; groups: Set<string> } {
  const alarms = (o.alarms ?? []).map((l) => l.alarm)
  return { rules: new Set(alarms.map((a) => a.rule)), groups: new Set(alarms.flatMap((a) => a.labels.consumer_group ?? [])) }
}

/** Nodes that alarms tell to be down, by name. */
export const downOf = (o: Alarms): Set<string> => new Set((o.alarms ?? []).flatMap((l) => (l.alarm.rule === 'node-down' ? l.alarm.labels.instance ?? [] : [])))

export type Named = { line: AlarmLine; where: string[]; id?: string }

/** The first rules that fire, each with its places, and how many alarms are not among them. */
export function namedOf(o: Alarms, rules: number): { named: Named[]; more: number } {
  const named: Named[] = []
  let told = 0
  for (const line of o.alarms ?? []) {
    let n = named.find((x) => x.line.alarm.rule === line.alarm.rule)
    if (!n && named.length === rules) continue
    if (!n) named.push((n = { line, where: [], id: line.alarm.id }))
    else n.id = undefined // several have no page in common
    n.where.push(Object.values(line.alarm.labels).join(' '))
    told++
  }
  return { named, more: Math.max(0, (o.alarmsFiring ?? 0) - told) }
}
