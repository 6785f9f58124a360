// The tables of a review: counts by group and topic, and the affected messages.
import { useMemo } from 'react'
import type { Affected, Impact } from '../../api/review'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { count, duration, truncateMiddle } from '../../lib/format'
import type { Column } from '../../components/column'
import { AppLink, GroupName, Time, TopicName } from '../../components/inline'
import { Table } from '../../components/table'
import { useOpenMessage } from '../messages/page'

function subjectColumns<R extends { group: string; topic: string }>(w: ReturnType<typeof useT>['review']): Column<R>[] {
  return [
    {
      id: 'group',
      label: w.group,
      width: 160,
      grow: 1,
      value: (r) => r.group,
      name: (r) => r.group,
      render: (r) => (r.group ? <GroupName name={r.group} /> : <span className="dim">{w.producers}</span>),
    },
    {
      id: 'topic',
      label: w.topic,
      width: 160,
      grow: 1,
      value: (r) => r.topic,
      name: (r) => r.topic,
      render: (r) => <TopicName name={r.topic} />,
    },
  ]
}

export function ImpactTable({ rows }: { rows: Impact[] }) {
  const w = useT().review
  const [, set] = useUrl()
  const columns = useMemo<Column<Impact>[]>(() => {
    const countColumn = (field: 'deleted' | 'deadLettered' | 'retried' | 'duplicated' | 'late'): Column<Impact> => ({
      id: field,
      label: w.counts[field],
      width: 130,
      right: true,
      value: (i) => i[field] ?? 0,
      render: (i) => <span className={i[field] ? '' : 'dim'}>{count(i[field] ?? 0)}</span>,
    })
    return [
      ...subjectColumns<Impact>(w),
      countColumn('deleted'),
      countColumn('deadLettered'),
      countColumn('retried'),
      countColumn('duplicated'),
      countColumn('late'),
      {
        id: 'longest',
        label: w.longest,
        width: 130,
        right: true,
        value: (i) => i.longestWaitMicros,
        render: (i) => (i.late ? duration(i.longestWaitMicros) : <span className="dim">–</span>),
      },
    ]
  }, [w])
  const open = (i: Impact) =>
    set({ group: i.group || undefined, topic: i.topic, tab: 'messages', sort: undefined }, false)
  return (
    <Table
      rows={rows}
      columns={columns}
      rowKey={(i) => `${i.group} ${i.topic}`}
      label={w.impact}
      name="review-impact"
      open={open}
    />
  )
}

export function AffectedTable({ rows, total }: { rows: Affected[]; total: number }) {
  const t = useT()
  const w = t.review
  const openMessage = useOpenMessage()
  const numbered = useMemo(() => rows.map((m, n) => ({ ...m, n })), [rows])
  const columns = useMemo<Column<Affected>[]>(
    () => [
      {
        id: 'effect',
        label: w.effect,
        width: 130,
        value: (m) => m.effect,
        render: (m) => w.effects[m.effect] ?? m.effect,
      },
      {
        id: 'keys',
        label: t.messages.columns.keys,
        width: 160,
        grow: 1,
        value: (m) => m.keys.join(' '),
        render: (m) => (
          <span className="cut mono">
            {m.keys.map((key) => (
              <span key={key}>
                <AppLink to="/keys/$key" params={{ key }}>
                  {key}
                </AppLink>{' '}
              </span>
            ))}
          </span>
        ),
      },
      ...subjectColumns<Affected>(w),
      { id: 'at', label: w.at, width: 160, value: (m) => m.atMicros, render: (m) => <Time ms={m.atMicros / 1000} /> },
      { id: 'times', label: w.times, width: 80, right: true, value: (m) => m.times },
      {
        id: 'waited',
        label: w.waited,
        width: 120,
        right: true,
        value: (m) => m.waitedMicros,
        render: (m) =>
          m.waitedMicros ? (m.pending ? '> ' : '') + duration(m.waitedMicros) : <span className="dim">–</span>,
      },
      {
        id: 'id',
        label: t.messages.columns.id,
        width: 132,
        value: (m) => m.id,
        render: (m) => (
          <span className="mono" title={m.id}>
            {truncateMiddle(m.id)}
          </span>
        ),
      },
    ],
    [t, w],
  )
  const footer = rows.length < total && <span>{w.truncated(count(rows.length), count(total))}</span>
  return (
    <Table<Affected & { n: number }>
      rows={numbered}
      columns={columns}
      rowKey={(m) => String(m.n)}
      label={w.messages}
      name="review-messages"
      open={(m, tab) => openMessage({ id: m.id }, tab)}
      footer={footer}
    />
  )
}
