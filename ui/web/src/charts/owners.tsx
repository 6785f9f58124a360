// The queue assignment chart. Each row is a queue, colored by its consumer and hatched where
// messages waited unread. It shares the time axis of the line charts below it.
import { Fragment, useMemo, useState } from 'react'
import type { GroupWork, QueueOwners } from '../api/types'
import { useZone } from '../app/prefs'
import { useT } from '../i18n'
import { count, duration, middle } from '../lib/format'
import { bars, colours, telling, type Bar } from '../lib/owners'
import { clock } from '../lib/time'

const first = 12 // queues shown before expanding
const named = 8 // consumers in the legend

export function OwnersChart({ work, from, to }: { work: GroupWork; from: number; to: number }) {
  const t = useT()
  const w = t.work
  const [all, setAll] = useState(false)
  const { queues, omitted } = work.owners
  const colour = useMemo(() => colours(queues), [queues])
  const shown = all ? queues : telling(queues, first)
  const several = new Set(queues.map((q) => q.queue.broker)).size > 1
  const topics = new Set(queues.map((q) => q.queue.topic)).size > 1
  return (
    <section data-test="owners">
      <div className="sect-head chart">
        <h2>{w.owners}</h2>
        <span className="grow dim">{work.owners.answer.text} {work.sliceMicros > 0 && w.sliced(duration(work.sliceMicros), duration(work.stepMicros))}</span>
        {[...colour].slice(0, named).map(([client, h]) => <span key={client} className="mark" title={client}><i className="swatch" style={{ background: `var(--h${h})` }} /><span className="dim">{middle(client, 14, 8)}</span></span>)}
        {colour.size > named && <span className="dim">+{colour.size - named}</span>}
      </div>
      {shown.length > 0 && (
        <ul className="owners">
          {shown.map((q, i) => (
            <Fragment key={`${q.queue.broker}/${q.queue.topic}/${q.queue.queueId}`}>
              {topics && q.queue.topic !== shown[i - 1]?.queue.topic && <li className="topic dim" aria-hidden="true">{q.queue.topic}</li>}
              <Row queue={q} name={several ? `${q.queue.broker} ${q.queue.queueId}` : String(q.queue.queueId)} bars={bars(q, from, to)} colour={colour} />
            </Fragment>
          ))}
        </ul>
      )}
      {queues.length > first && <button type="button" className="act quiet" onClick={() => setAll(!all)}>{all ? w.fewer : w.allQueues(count(queues.length))}</button>}
      {omitted > 0 && <span className="dim">{w.omitted(count(omitted))}</span>}
    </section>
  )
}

function Row({ queue: q, name, bars: all, colour }: { queue: QueueOwners; name: string; bars: Bar[]; colour: Map<string, number> }) {
  const t = useT()
  const zone = useZone()
  const tell = (b: Bar) => (b.client ? t.work.had(b.client, duration((b.to - b.from) * 1000)) : t.work.waited(count(b.waiting), duration((b.to - b.from) * 1000)))
  return (
    <li aria-label={`${q.queue.topic} ${q.queue.queueId}: ${all.map(tell).join('; ')}`}>
      <span className="name mono" title={`${q.queue.broker} ${q.queue.topic} ${q.queue.queueId}`}>{name}</span>
      <span className="bars" aria-hidden="true">
        {all.map((b, i) => <i key={i} className={b.client ? '' : 'nobody'} title={`${clock(b.from, zone, 's')} ${tell(b)}`} style={{ left: `${b.left}%`, width: `${b.width}%`, background: b.client ? `var(--h${colour.get(b.client)})` : undefined }} />)}
      </span>
    </li>
  )
}
