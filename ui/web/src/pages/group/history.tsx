// The queue assignment and the backlog, on one time axis.
import { useMemo } from 'react'
import type { GroupWork } from '../../api/types'
import { useRange } from '../../app/url'
import { LineChart } from '../../charts/line'
import { OwnersChart } from '../../charts/owners'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { endingWith } from '../../lib/series'

export function History({ work, lag }: { work: GroupWork; lag: number }) {
  const t = useT()
  const w = t.work
  const { setRange } = useRange()
  const from = work.fromMicros / 1000
  const to = work.toMicros / 1000
  const { atMicros, messages, queuesUnknown } = work.backlog
  const x = useMemo(() => atMicros.map((v) => v / 1000), [atMicros])
  const current = work.current
  const values = useMemo(() => ({ backlog: current ? endingWith(messages, lag) : messages }), [current, messages, lag])
  const lines = useMemo(() => [{ id: 'backlog', label: w.messages, color: '--warn', fill: true }], [w])
  return (
    <div className="grid2 one">
      {work.answer !== 'not-recorded' && <OwnersChart work={work} from={from} to={to} />}
      <LineChart title={w.backlog} note={queuesUnknown ? w.unknown(count(queuesUnknown)) : undefined} x={x} lines={lines} values={values} from={from} to={to} height={90} format={count} onRange={(a, b) => setRange({ from: a, to: b })} missing={x.length === 0 ? (work.reason ?? t.none) : undefined} />
    </div>
  )
}
