// Columns of the message table, which several pages share.
import { useMemo } from 'react'
import type { Message } from '../../api/types'
import { now } from '../../app/live'
import { useZone } from '../../app/prefs'
import { useT, type Dictionary } from '../../i18n'
import {
  isDeadLetter,
  isDiscarded,
  isFired,
  isHalf,
  isHidden,
  isPending,
  lateMicros,
  ownerOf,
  summarizeCopies,
  userTopic,
  type MessageRow,
} from '../../lib/copies'
import { bytes, count, duration, truncateMiddle } from '../../lib/format'
import { stamp, type Zone } from '../../lib/time'
import type { Column } from '../../components/column'
import { Swatch, Time, TopicName } from '../../components/inline'
import { Keys } from '../../components/keys'

export function useMessageColumns(withTopic = true): Column<Message>[] {
  const t = useT()
  const zone = useZone()
  return useMemo(() => {
    const c = t.messages.columns
    const columns: Column<Message>[] = [
      {
        id: 'time',
        label: c.time,
        width: 118,
        unsortable: true,
        value: (m) => m.appendedMicros,
        render: (m) => <Time ms={m.appendedMicros / 1000} precision="ms" />,
      },
      {
        id: 'topic',
        label: c.topic,
        width: 104,
        grow: 1,
        unsortable: true,
        value: userTopic,
        name: userTopic,
        render: (m) => (
          <span className="cut">
            <Swatch name={userTopic(m)} /> <TopicName name={userTopic(m)} />
          </span>
        ),
      },
      {
        id: 'tag',
        label: c.tag,
        width: 100,
        grow: 0.6,
        unsortable: true,
        value: (m) => m.tag,
        render: (m) => (m.tag ? <span className="tag">{m.tag}</span> : ''),
      },
      {
        id: 'keys',
        label: c.keys,
        width: 130,
        grow: 1.4,
        unsortable: true,
        value: (m) => m.keys.join(' '),
        render: (m) =>
          m.matchedField ? (
            <span className="cut" title={[m.matchedField, ...m.keys].join('\n')}>
              <span className="tag">{m.matchedField}</span> <span className="mono">{m.keys.join(' ')}</span>
            </span>
          ) : (
            <Keys keys={m.keys} />
          ),
      },
      {
        id: 'size',
        label: c.size,
        width: 74,
        right: true,
        unsortable: true,
        value: (m) => m.bodyBytes,
        render: (m) => <span title={`${count(m.bodyBytes)} B`}>{bytes(m.bodyBytes)}</span>,
      },
      {
        id: 'state',
        label: c.state,
        width: 150,
        grow: 0.8,
        unsortable: true,
        value: (m) => describeState(m, t, zone) || t.messages.marks.stored,
        render: (m) => stateOf(m, t, zone),
      },
      {
        id: 'type',
        label: c.type,
        width: 92,
        unsortable: true,
        value: (m) => m.type,
        render: (m) => <span className="dim">{t.messages.types[m.type] ?? m.type}</span>,
      },
      {
        id: 'queue',
        label: c.queue,
        width: 106,
        right: true,
        unsortable: true,
        value: (m) => `${m.queueId}:${m.queueOffset}`,
        render: (m) =>
          isHidden(m) ? (
            <span className="dim">{m.realQueueId}</span>
          ) : (
            <>
              {m.queueId} : {count(m.queueOffset)}
            </>
          ),
      },
      {
        id: 'accepted',
        label: c.accepted,
        width: 88,
        right: true,
        unsortable: true,
        value: (m) => (m.ackedMicros > 0 && m.receivedMicros > 0 ? m.ackedMicros - m.receivedMicros : ''),
        render: (m) =>
          m.ackedMicros > 0 && m.receivedMicros > 0 ? (
            duration(m.ackedMicros - m.receivedMicros)
          ) : (
            <span className="none" title={t.lifecycle.item.notRecorded}>
              ?
            </span>
          ),
      },
      {
        id: 'producer',
        label: c.producer,
        width: 104,
        grow: 1,
        unsortable: true,
        value: (m) => m.producerGroup,
        render: (m) => <span title={m.producerClient}>{m.producerGroup}</span>,
      },
      {
        id: 'client',
        label: c.client,
        width: 150,
        grow: 1,
        unsortable: true,
        hidden: true,
        value: (m) => m.producerClient,
        render: (m) => <span className="mono">{m.producerClient}</span>,
      },
      {
        id: 'retries',
        label: c.retries,
        width: 60,
        right: true,
        unsortable: true,
        hidden: true,
        value: (m) => m.reconsumeTimes,
      },
      {
        id: 'id',
        label: c.id,
        width: 128,
        unsortable: true,
        value: (m) => m.id,
        render: (m) => (
          <span className="mono" title={m.id}>
            {truncateMiddle(m.id)}
          </span>
        ),
      },
    ]
    return withTopic ? columns : columns.filter((x) => x.id !== 'topic')
  }, [t, zone, withTopic])
}

/**
 * Renders the State cell. Ordinary messages show "stored", because an empty cell would suggest that
 * the state is unknown.
 */
function stateOf(m: MessageRow, t: Dictionary, zone: Zone) {
  const state = describeState(m, t, zone)
  if (!state)
    return (
      <span className="dim" title={t.messages.marks.storedHint}>
        {t.messages.marks.stored}
      </span>
    )
  return (
    <span className={`cut ${tone(m)}`} title={state}>
      {state}
    </span>
  )
}

function tone(m: MessageRow): string {
  const others = summarizeCopies(m)
  if (isDeadLetter(m) || others.dead.length) return 'bad'
  return ownerOf(m) || others.retries ? 'warn' : ''
}

/**
 * Describes a message's state (scheduled, late, retry or dead letter), followed by a summary of its
 * other copies.
 */
export function describeState(m: MessageRow, t: Dictionary, zone: Zone): string {
  const w = t.messages.marks
  const owner = ownerOf(m)
  const state = isDeadLetter(m)
    ? [w.dead(owner)]
    : m.resentFrom && owner
      ? [m.resentChange.startsWith('replay:') ? t.replays.mark(owner) : w.resent(owner)]
      : owner
        ? [w.retry(m.reconsumeTimes, owner)]
        : []
  if (m.cancelledMicros) state.push(w.cancelled(stamp(m.cancelledMicros / 1000, zone, now())))
  else if (isPending(m) && !m.removed)
    state.push((m.dueMicros > now() * 1000 ? w.due : w.wasDue)(stamp(m.dueMicros / 1000, zone, now())))
  if (m.removed) state.push(w.removed)
  if (isHalf(m)) state.push(w.half)
  if (isDiscarded(m)) state.push(w.discarded)
  if (isFired(m)) state.push(w.late(duration(lateMicros(m))))
  const others = summarizeCopies(m)
  state.push(...others.dead.map(w.dead))
  if (others.retries) state.push(w.retries(others.retries, !!owner))
  if (others.duplicates) state.push(w.duplicates(others.duplicates + 1))
  return state.join(', ')
}
