// The chart of the measurement that an incident is about.
import { useMemo, type ReactNode } from 'react'
import { ChartSubject } from '../../app/chart-markers'
import { useNow } from '../../app/live'
import { useRange, useUrl } from '../../app/url'
import { Changes } from '../../components/changes'
import { RateChart } from '../../components/rate-chart'
import { useT, type Dictionary } from '../../i18n'
import type { Incident } from '../../lib/incidents'
import { lengthOf, presets, type Range } from '../../lib/range'
import { BacklogChart } from '../group/backlog-chart'

const aboutBacklog = ['pace', 'group-paused', 'paused-too-long', 'rate-limited', 'unread-deleted-soon']

/** Unless the user has chosen a range, it starts before the incident. */
export function IncidentChart({ incident: i }: { incident: Incident }): ReactNode {
  const t = useT()
  const [{ last, from }] = useUrl()
  const chosen = useRange().range
  const length = 1.25 * (useNow(60_000) - i.since)
  const covering = presets.slice(1).find((p) => lengthOf(p)! > length) ?? presets.at(-1)!
  const range = last || from || !i.since ? chosen : { last: covering }
  const subject = useMemo(() => ({ group: i.group, topic: i.topic }), [i.group, i.topic])
  const chart = chartOf(i, range, t)
  if (!chart) return null
  return (
    <div className="incident-chart">
      <ChartSubject value={subject}>
        {chart}
        <Changes range={range} />
      </ChartSubject>
    </div>
  )
}

function chartOf(i: Incident, range: Range, t: Dictionary): ReactNode {
  const { group, topic } = i
  if (i.code === 'application-down') return null // its page has the figures of each group
  if (i.code.startsWith('step-')) return null // the group's rates look normal; the flow shows the change
  if (i.code === 'acked-with-error') return null // the messages count as consumed, so the rates look normal
  if (i.code === 'topic-missing' || i.code === 'more-topics-missing') return null // such topics have no rates
  if (group && (aboutBacklog.includes(i.problem) || i.finding?.values.symptom))
    return <BacklogChart group={group} range={range} lag={i.finding?.stale ? undefined : i.finding?.backlog} />
  if (group && i.problem === 'dead-lettered')
    return <RateChart title={t.incidents.deadRate} lines={['store']} topic={`%DLQ%${group}`} range={range} />
  if (group) return <RateChart title={t.groups.rateTitle} lines={['deliver', 'ack']} group={group} range={range} />
  if (i.problem === 'trail-down') return null // the rates come from the trail
  return <RateChart title={t.topics.rateTitle} lines={['store', 'deliver']} topic={topic} range={range} />
}
