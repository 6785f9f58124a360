// The lifecycle page header: ID, topic, tag, keys, size and trail completeness.
import { useState, type ReactNode } from 'react'
import type { MessageLifecycle } from '../../api/types'
import { now } from '../../app/live'
import { useT } from '../../i18n'
import { bytes, count, duration, shorten, truncateMiddle } from '../../lib/format'
import { isPending, userTopic } from '../../lib/copies'
import { copiesOf, type Model } from '../../lib/waterfall/model'
import { IdLabel } from '../../components/id-lookup'
import { CopyButton, AppLink, Id, Swatch, Time, TimeAge, TopicName } from '../../components/inline'

type Props = { lifecycle: MessageLifecycle; model: Model }

export function Header({ lifecycle, model, actions }: Props & { actions: ReactNode }): ReactNode {
  const t = useT()
  const m = copiesOf(lifecycle)[0]
  const id = lifecycle.businessId
  return (
    <>
      <div className="life-head">
        <h1 className="row">
          <Swatch name={userTopic(m)} /> <TopicName name={userTopic(m)} />{' '}
          {m.tag && <span className="tag">{m.tag}</span>}
        </h1>
        <span className="row" data-test="message-id">
          <span className="mono" style={{ fontSize: 12 }} title={m.id}>
            {m.id}
          </span>
          <CopyButton text={m.id} label={t.messages.id} />
        </span>
        <Completeness lifecycle={lifecycle} />
        {actions}
      </div>
      <div className="life-facts">
        <Keys keys={m.keys} />
        {id && (
          <span data-test="business-id">
            <span className="dim">{id.field} </span>
            <IdLabel id={id} />
            {id.value && <CopyButton text={id.value} label={id.field} />}
          </span>
        )}
        <span>
          <span className="dim">{t.lifecycle.body}</span>{' '}
          <span title={`${count(m.bodyBytes)} B`}>{bytes(m.bodyBytes)}</span>
        </span>
        <span>
          <span className="dim">{t.lifecycle.stored}</span> <TimeAge ms={m.appendedMicros / 1000} />
        </span>
        <span className="dim">
          {t.messages.types[m.type] ?? m.type} ·{' '}
          {isPending(m)
            ? t.lifecycle.queueLater(String(m.realQueueId))
            : t.lifecycle.queue(String(m.queueId), count(m.queueOffset))}
        </span>
        {isPending(m) && !m.removed && (
          <span>
            <span className="dim">{t.lifecycle.due}</span> <Time ms={m.dueMicros / 1000} />
          </span>
        )}
        <span>
          <span className="dim">{t.lifecycle.offsetId}</span> <Id id={m.offsetId} label={t.lifecycle.offsetId} />
        </span>
        {lifecycle.life.traceId && (
          <span title={m.traceIn ? t.lifecycle.traceProvided : t.lifecycle.traceDerived}>
            <span className="dim">{t.lifecycle.traceId}</span>{' '}
            <AppLink to="/traces/$trace" params={{ trace: lifecycle.life.traceId }} className="mono">
              {truncateMiddle(lifecycle.life.traceId)}
            </AppLink>
            <CopyButton text={lifecycle.life.traceId} label={t.lifecycle.traceId} />
          </span>
        )}
        {lifecycle.traceUrl && (
          <a href={lifecycle.traceUrl} target="_blank" rel="noopener noreferrer">
            {t.lifecycle.openTrace} ↗
          </a>
        )}
        {lifecycle.sends.length > 1 && <span className="tag warn">↻ {t.lifecycle.sends(lifecycle.sends.length)}</span>}
      </div>
      <Notes lifecycle={lifecycle} model={model} />
    </>
  )
}

const collapsedKeyCount = 5
const maxKeyLength = 48

export function Keys({ keys, bare = false }: { keys: string[]; bare?: boolean }) {
  const t = useT()
  const [all, setAll] = useState(false)
  return (
    <>
      {(all ? keys : keys.slice(0, collapsedKeyCount)).map((k, i) => (
        <span key={i}>
          {!bare && <span className="dim">{t.lifecycle.key} </span>}
          <AppLink to="/keys/$key" params={{ key: k }} className="mono" title={k}>
            {shorten(k, maxKeyLength)}
          </AppLink>
          <CopyButton text={k} label={t.lifecycle.key} />
        </span>
      ))}
      {keys.length > collapsedKeyCount && (
        <button type="button" className="act quiet" aria-expanded={all} onClick={() => setAll(!all)}>
          {all ? t.lifecycle.collapse : t.lifecycle.moreKeys(count(keys.length - collapsedKeyCount))}
        </button>
      )}
    </>
  )
}

function Completeness({ lifecycle }: { lifecycle: MessageLifecycle }) {
  const t = useT()
  const gaps = lifecycle.gaps.filter((g) => g.code !== 'hidden-groups') // those records are withheld, not missing
  const complete = lifecycle.stepsRecorded >= lifecycle.stepsExpected && gaps.length === 0
  if (complete) return null
  return (
    <span className="tag warn" data-test="completeness">
      ? {t.lifecycle.incomplete} ·{' '}
      {gaps[0]?.text ?? t.lifecycle.steps(lifecycle.stepsRecorded, lifecycle.stepsExpected)}
    </span>
  )
}

const maxTrailLagMicros = 10e6

function Notes({ lifecycle, model }: Props): ReactNode {
  const t = useT()
  const l = lifecycle.life
  const behind = l.shippedToMicros ? now() * 1000 - l.shippedToMicros : 0
  const notes: { tone: string; text: string }[] = []
  if (l.answer === 'failed')
    notes.push({
      tone: 'bad',
      text: `✕ ${t.lifecycle.results.failed}. ${t.lifecycle.results.failedText} ${l.reason ?? ''}`,
    })
  else if (l.answer === 'not-recorded')
    notes.push({
      tone: 'none',
      text: `? ${t.lifecycle.results['not-recorded']}. ${l.reason ?? t.lifecycle.results.notRecordedText}`,
    })
  else if (l.messages.length === 0) notes.push({ tone: 'warn', text: `! ${t.lifecycle.notInTrail}` })
  if (l.answer === 'found' && l.coverage.gaps.some((g) => g.code === 'shard-down'))
    notes.push({ tone: 'warn', text: `! ${t.lifecycle.shardDown}` })
  if (l.messages.length > 0 && lifecycle.stored === null)
    notes.push({ tone: 'none', text: `? ${t.lifecycle.notInLog}` })
  if (behind > maxTrailLagMicros) notes.push({ tone: 'warn', text: `! ${t.lifecycle.trailBehind(duration(behind))}` })
  for (const h of l.notRecorded)
    notes.push({ tone: 'none', text: `? ${t.lifecycle.item.gap(count(h.notRecorded))}: ${h.reason}` })
  if (model.skew > 0) notes.push({ tone: 'warn', text: `! ${t.lifecycle.skew(duration(model.skew))}` })
  if (model.clockBehind > 0) {
    const describe = model.clockBehindCertain ? t.lifecycle.clockBehind : t.lifecycle.clockOrWait
    notes.push({ tone: 'warn', text: `! ${describe(duration(model.clockBehind))}` })
  }
  if (notes.length === 0) return null
  return (
    <div style={{ padding: '0 var(--gutter) 6px', fontSize: 13 }} role="status">
      {notes.map((s) => (
        <div key={s.text} className={s.tone}>
          {s.text}
        </div>
      ))}
    </div>
  )
}
