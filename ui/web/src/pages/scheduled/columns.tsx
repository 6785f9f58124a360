// Columns of the scheduled message tables.
import { useMemo } from 'react'
import type { Message } from '../../api/types'
import { useNow } from '../../app/live'
import { useT } from '../../i18n'
import { lateMicros, userTopic } from '../../lib/copies'
import { duration, truncateMiddle } from '../../lib/format'
import type { Column } from '../../components/column'
import { Swatch, Time, TopicName } from '../../components/inline'
import { Keys } from '../../components/keys'

export type Tab = 'next' | 'fired' | 'cancelled'

export function useColumns(tab: Tab): Column<Message>[] {
  const t = useT()
  const at = Math.floor(useNow() / 1000) * 1000
  return useMemo(() => {
    const c = t.messages.columns
    const w = t.scheduled
    const topic: Column<Message> = {
      id: 'topic',
      label: c.topic,
      width: 130,
      grow: 1,
      unsortable: true,
      value: userTopic,
      name: userTopic,
      render: (m) => (
        <span className="cut">
          <Swatch name={userTopic(m)} /> <TopicName name={userTopic(m)} />
        </span>
      ),
    }
    const due: Column<Message> = {
      id: 'due',
      label: w.due,
      width: 196,
      unsortable: true,
      value: (m) => m.dueMicros,
      render: (m) => <Time ms={m.dueMicros / 1000} precision="ms" />,
    }
    const rest: Column<Message>[] = [
      {
        id: 'tag',
        label: c.tag,
        width: 98,
        grow: 0.5,
        unsortable: true,
        value: (m) => m.tag,
        render: (m) => (m.tag ? <span className="tag">{m.tag}</span> : ''),
      },
      {
        id: 'keys',
        label: c.keys,
        width: 130,
        grow: 1.2,
        unsortable: true,
        value: (m) => m.keys.join(' '),
        render: (m) => <Keys keys={m.keys} />,
      },
      { id: 'producer', label: c.producer, width: 110, grow: 1, unsortable: true, value: (m) => m.producerGroup },
      {
        id: 'id',
        label: c.id,
        width: 132,
        unsortable: true,
        value: (m) => m.id,
        render: (m) => (
          <span className="mono" title={m.id}>
            {truncateMiddle(m.id)}
          </span>
        ),
      },
    ]
    const stored: Column<Message> = {
      id: 'stored',
      label: tab === 'fired' ? w.actual : w.stored,
      width: 196,
      unsortable: true,
      value: (m) => m.appendedMicros,
      render: (m) => <Time ms={m.appendedMicros / 1000} precision="ms" />,
    }
    if (tab === 'fired')
      return [
        stored,
        due,
        {
          id: 'late',
          label: w.late,
          width: 90,
          right: true,
          unsortable: true,
          value: lateMicros,
          render: (m) => <span className={lateMicros(m) > 1e6 ? 'warn' : ''}>{duration(lateMicros(m))}</span>,
        },
        topic,
        ...rest,
      ]
    const cancelled: Column<Message> = {
      id: 'cancelled',
      label: w.canceledAt,
      width: 196,
      unsortable: true,
      value: (m) => m.cancelledMicros,
      render: (m) => m.cancelledMicros > 0 && <Time ms={m.cancelledMicros / 1000} precision="ms" />,
    }
    if (tab === 'cancelled') return [stored, cancelled, due, topic, ...rest]
    // The broker's list does not include the producer.
    return [
      due,
      {
        id: 'in',
        label: w.dueIn,
        width: 110,
        right: true,
        unsortable: true,
        value: (m) => m.dueMicros - at * 1000,
        render: (m) => duration(Math.max(0, Math.ceil((m.dueMicros / 1000 - at) / 1000)) * 1e6),
      },
      topic,
      ...rest.filter((x) => x.id !== 'producer'),
      stored,
    ]
  }, [t, tab, at])
}
