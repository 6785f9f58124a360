// The chart of a group's backlog.
import { useMemo, type ReactNode } from 'react'
import { useGroupActivity } from '../../api/groups'
import { LineChart } from '../../charts/line'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import type { Range } from '../../lib/range'
import { endingWith } from '../../lib/series'

/** If the range reaches the present, the chart ends with `lag`, so that it matches the rest of the page. */
export function BacklogChart({ group, range, lag }: { group: string; range: Range; lag?: number }): ReactNode {
  const t = useT()
  const w = t.activity
  const { data: activity, error } = useGroupActivity(group, range)
  const x = useMemo(() => activity?.backlog.atMicros.map((v) => v / 1000) ?? [], [activity])
  const last = activity?.current ? lag : undefined
  const values = useMemo(() => {
    const messages = activity?.backlog.messages ?? []
    return { backlog: last === undefined ? messages : endingWith(messages, last) }
  }, [activity, last])
  const lines = useMemo(() => [{ id: 'backlog', label: w.messages, color: '--warn', fill: true }], [w])
  const unknownQueues = activity?.backlog.queuesUnknown
  const estimated = activity?.backlog.estimated ? w.estimated : undefined
  const withoutActivity = error ? `? ${t.incidents.noChart}` : w.loading
  const whyEmpty = activity ? activity.reason || t.none : withoutActivity
  return (
    <LineChart
      {...{ x, lines, values, range }}
      title={w.backlog}
      note={unknownQueues ? w.unknown(count(unknownQueues)) : estimated}
      height={110}
      format={count}
      whole
      emptyText={x.length === 0 ? whyEmpty : undefined}
    />
  )
}
