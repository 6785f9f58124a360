// The statement for the selected time range, and the messages of one of its rows.
import { useMemo } from 'react'
import { path } from '../../api/client'
import { useJob } from '../../api/jobs'
import {
  useRowMessages,
  useStatement,
  type Pair,
  type Period,
  type ReconciledMessage,
  type Statement,
} from '../../api/reconciliation'
import { copy } from '../../app/toast'
import { useRange, useUrl } from '../../app/url'
import { IdLabel } from '../../components/id-lookup'
import type { Column } from '../../components/column'
import { AppLink, Time } from '../../components/inline'
import { JobBar } from '../../components/job'
import { Loaded, StatusMessage } from '../../components/states'
import { Table } from '../../components/table'
import { useT } from '../../i18n'
import { cli } from '../../lib/cli'
import { count, truncateMiddle } from '../../lib/format'
import { useOpenMessage } from '../messages/page'
import { ExportMenu, Totals } from './totals'

export function StatementTab({ pair }: { pair: Pair }) {
  const w = useT().reconciliation
  const job = useJob()
  const query = useStatement(job, pair, useRange().range)
  return (
    <>
      <JobBar job={job}>{query.isPending && <p className="dim pad">{w.loading}</p>}</JobBar>
      <Loaded query={query}>{(s) => <Result statement={s} />}</Loaded>
    </>
  )
}

function Result({ statement: s }: { statement: Statement }) {
  const t = useT()
  const w = t.reconciliation
  const [params, set] = useUrl()
  // Lists and exports use the statement's period, even if the range is relative.
  const period: Period = { topic: s.topic, group: s.group, from: s.fromMicros, to: s.toMicros }
  const row = s.rows.find((r) => r.row === params.row && r.messages > 0)
  const selection = { ...period, row: row?.row, reason: row && params.reason }
  const iso = (micros: number) => new Date(micros / 1000).toISOString()
  const command = cli(['reconcile'], { ...selection, from: iso(period.from), to: iso(period.to) }, location.origin)
  const notes = [...s.gaps.map((g) => w.gap(g.text)), ...(s.topicDeletedMicros ? [w.topicDeleted] : [])]
  const gaps = notes.length > 0 && (
    <details className="findings" data-test="gaps" open={!s.exact || s.topicDeletedMicros > 0}>
      <summary className="warn">? {w.gaps(count(notes.length))}</summary>
      <ul>
        {notes.map((note, i) => (
          <li key={i} className="dim">
            {note}
          </li>
        ))}
      </ul>
    </details>
  )
  if (s.stored === 0)
    return (
      <>
        <StatusMessage tone={s.exact ? undefined : 'none'} title={s.text}>
          <p>{w.widen}</p>
        </StatusMessage>
        {gaps}
      </>
    )
  return (
    <>
      <p data-test="answer" role="status" className="sentence" style={{ marginTop: 14 }}>
        {s.balanced && <span className="ok">✓ </span>}
        {s.text}
      </p>
      <div className="strip">
        <span className="dim grow">
          <Time ms={s.fromMicros / 1000} /> – <Time ms={s.toMicros / 1000} /> · {w.asOf}{' '}
          <Time ms={s.asOfMicros / 1000} />
        </span>
        <button type="button" className="act quiet" onClick={() => void copy(command, t.lifecycle.cliCopied)}>
          {t.copyAsCli}
        </button>
        <ExportMenu
          label={row ? w.exportRow : w.exportAll}
          href={(format) => path('/reconciliation/export', { ...selection, format })}
        />
      </div>
      {gaps}
      <Totals
        rows={s.rows}
        heading={w.messages}
        selected={row?.row}
        onSelect={(name, reason) =>
          set({ row: name === row?.row && reason === params.reason ? undefined : name, reason })
        }
        action={(name) =>
          name === 'dead' && (
            <AppLink to="/dlq/$group" params={{ group: s.group }} search={{ topic: s.topic }}>
              {w.openDeadLetters}
            </AppLink>
          )
        }
        total={
          <tr data-test="stored">
            <td>
              <b>{w.stored}</b>
            </td>
            <td className="num">
              <b>{count(s.stored)}</b>
            </td>
            <td className="dim">{s.inLog === s.stored ? w.matchesLog : w.partlyInLog(count(s.inLog))}</td>
          </tr>
        }
      />
      {row && <RowMessages selection={{ ...selection, row: row.row }} label={row.text} />}
    </>
  )
}

function RowMessages({ selection, label }: { selection: Period & { row: string; reason?: string }; label: string }) {
  const t = useT()
  const w = t.reconciliation
  const job = useJob()
  const query = useRowMessages(job, selection)
  const openMessage = useOpenMessage()
  const rows = useMemo(() => query.data?.pages.flatMap((p) => p.messages) ?? [], [query.data])
  const columns = useMemo<Column<ReconciledMessage>[]>(
    () => [
      {
        id: 'keys',
        label: t.messages.columns.keys,
        width: 180,
        grow: 1,
        value: (m) => m.businessId?.value ?? m.keys.join(' '),
        render: (m) =>
          m.businessId ? (
            <IdLabel id={m.businessId} />
          ) : (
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
      { id: 'reason', label: w.why, width: 200, value: (m) => w.reasons[m.reason] ?? m.reason },
      { id: 'times', label: w.times, width: 130, right: true, value: (m) => m.times },
      {
        id: 'stored',
        label: w.storedAt,
        width: 160,
        value: (m) => m.storedMicros,
        render: (m) => (m.storedMicros ? <Time ms={m.storedMicros / 1000} /> : <span className="dim">–</span>),
      },
      { id: 'where', label: w.where, width: 200, value: (m) => `${m.broker} / ${m.queueId} / ${m.queueOffset}` },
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
  return (
    <div className="fill" style={{ minHeight: 300, marginTop: 12 }}>
      <JobBar job={job} />
      <Loaded query={query} rows={4}>
        {() => (
          <Table
            rows={rows}
            columns={columns}
            rowKey={(m) => `${m.broker} ${m.queueId} ${m.queueOffset}`}
            label={label}
            name={`reconciliation-${selection.row}`}
            open={(m, tab) => m.id && openMessage({ id: m.id }, tab)}
            onEndReached={() => query.hasNextPage && !query.isFetching && !query.error && void query.fetchNextPage()}
            footer={query.hasNextPage && <span>{w.more}</span>}
          />
        )}
      </Loaded>
    </div>
  )
}
