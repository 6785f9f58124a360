// Daily statements, and the dialog that starts, changes or deletes them.
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query'
import { useMemo, useState } from 'react'
import { path } from '../../api/client'
import {
  changeSchedule,
  dailyPath,
  useSchedules,
  type Pair,
  type Schedule,
  type ScheduleChange,
} from '../../api/reconciliation'
import { useUrl } from '../../app/url'
import type { Column } from '../../components/column'
import { ActionButton, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { AppLink, Time } from '../../components/inline'
import { Loaded, StatusMessage } from '../../components/states'
import { Table } from '../../components/table'
import { TextField } from '../../components/text-field'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { onGroup } from '../../lib/rights'
import { ExportMenu, toneOf } from './totals'

type Day = Schedule['days'][number]

export function DailyTab({ pair }: { pair: Pair }) {
  const w = useT().reconciliation
  const query = useSchedules(pair)
  const [dialog, setDialog] = useState<'keep' | 'delete'>()
  const schedule = query.data?.schedules[0]
  const button = (kind: 'keep' | 'delete', label: string) => (
    <ActionButton test={kind} primary={!schedule} needs={onGroup(pair.group, 'update')} onClick={() => setDialog(kind)}>
      {label}
    </ActionButton>
  )
  return (
    <>
      <Loaded query={query}>
        {() =>
          schedule ? (
            <>
              <div className="strip" style={{ marginTop: 12 }}>
                <span className="dim grow">{w.kept(schedule.zone, count(schedule.keepDays))}</span>
                {button('keep', w.change)}
                {button('delete', w.delete)}
                <ExportMenu label={w.exportAll} href={(format) => path(`${dailyPath}/export`, { ...pair, format })} />
              </div>
              {schedule.failure && <p className="strip bad">✕ {w.failed(schedule.failure)}</p>}
              {schedule.days.length > 0 ? <Days days={schedule.days} /> : <StatusMessage title={w.noneYet} />}
            </>
          ) : (
            <StatusMessage title={w.notKept} actions={button('keep', w.keep)}>
              <p>{w.notKeptText}</p>
            </StatusMessage>
          )
        }
      </Loaded>
      {dialog && (
        <ScheduleDialog pair={pair} old={schedule} remove={dialog === 'delete'} close={() => setDialog(undefined)} />
      )}
    </>
  )
}

function Days({ days }: { days: Day[] }) {
  const w = useT().reconciliation
  const [, set] = useUrl()
  // The last row is present only in a statement with discarded messages.
  const rowCount = Math.max(0, ...days.map((d) => d.statement.rows.length))
  const columns = useMemo<Column<Day>[]>(
    () => [
      {
        id: 'day',
        label: w.day,
        width: 140,
        value: (d) => d.day,
        render: (d) => (
          <span title={d.statement.text}>
            {d.day} {d.statement.balanced && <span className="ok">✓</span>}
          </span>
        ),
      },
      {
        id: 'stored',
        label: w.stored,
        width: 100,
        right: true,
        value: (d) => d.statement.stored,
        render: (d) => (d.statement.exact ? '' : '≥ ') + count(d.statement.stored),
      },
      ...Object.entries(w.rows)
        .slice(0, rowCount)
        .map(([row, label], i): Column<Day> => ({
          id: row,
          label,
          width: 96,
          right: true,
          value: (d) => d.statement.rows.at(i)?.messages ?? 0,
          render: ({ statement: { rows } }) => (
            <span
              className={toneOf(row, rows.at(i)?.messages ?? 0)}
              title={rows
                .at(i)
                ?.reasons.map((r) => `${count(r.messages)}: ${r.text}`)
                .join('\n')}
            >
              {count(rows.at(i)?.messages ?? 0)}
            </span>
          ),
        })),
      {
        id: 'asOf',
        label: w.madeAt,
        width: 150,
        grow: 1,
        value: (d) => d.statement.asOfMicros,
        render: (d) => <Time ms={d.statement.asOfMicros / 1000} />,
      },
    ],
    [w, rowCount],
  )
  const open = ({ statement: s }: Day) =>
    set(
      { tab: undefined, sort: undefined, last: undefined, from: `${s.fromMicros / 1000}`, to: `${s.toMicros / 1000}` },
      false,
    )
  return (
    <div className="fill">
      <Table
        rows={days}
        columns={columns}
        rowKey={(d) => d.day}
        label={w.tabs.daily}
        name="statements"
        open={open}
        footer={<span>{w.openDay}</span>}
      />
    </div>
  )
}

/** Lists the newest statement of every topic and group that has any. */
export function AllSchedules() {
  const w = useT().reconciliation
  const schedules = useSchedules({}).data?.schedules ?? []
  if (schedules.length === 0) return null
  return (
    <table className="plain-table" data-test="schedules">
      <thead>
        <tr>
          <th>{w.tabs.daily}</th>
          <th>{w.day}</th>
          <th>{w.outcome}</th>
        </tr>
      </thead>
      <tbody>
        {schedules.map(({ topic, group, failure, days: [newest] }) => (
          <tr key={`${topic} ${group}`}>
            <td>
              <AppLink to="/reconciliation" search={{ topic, group, tab: 'daily' }}>
                {topic} → {group}
              </AppLink>
            </td>
            <td className="nowrap">{newest?.day}</td>
            <td className={failure || (newest && !newest.statement.balanced) ? 'warn' : ''}>
              {failure ? w.failed(failure) : (newest?.statement.text ?? w.noneYet)}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

type DialogProps = { pair: Pair; old?: Schedule; remove: boolean; close: () => void }

function ScheduleDialog({ pair, old, remove, close }: DialogProps) {
  const t = useT()
  const w = t.reconciliation
  const client = useQueryClient()
  const [zone, setZone] = useState(old?.zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone)
  const [days, setDays] = useState(String(old?.keepDays ?? 400))
  const valid = /^[1-9]\d{0,5}$/.test(days.trim())
  const change: ScheduleChange = remove
    ? { ...pair, delete: true }
    : { ...pair, zone: zone.trim(), keepDays: Number(days) }
  const preview = useQuery({
    queryKey: ['daily-preview', change],
    enabled: valid,
    gcTime: 0,
    retry: false,
    queryFn: () => changeSchedule({ ...change, dryRun: true }),
  })
  const apply = useMutation({
    mutationFn: () => changeSchedule(change),
    onSuccess: async () => {
      await client.invalidateQueries({ queryKey: ['daily-statements'] })
      close()
    },
  })
  const deleted = preview.data?.deleted ?? 0
  return (
    <Dialog
      title={remove ? w.deleteTitle : w.keep}
      close={close}
      busy={apply.isPending}
      actions={
        <>
          <CopyCommandButtons path={dailyPath} body={change} />
          <button type="button" className="act" onClick={close}>
            {w.cancel}
          </button>
          <ActionButton
            test="confirm"
            primary
            danger={remove || deleted > 0}
            disabled={!preview.data || apply.isPending}
            onClick={() => apply.mutate()}
          >
            {remove ? w.delete : w.save}
          </ActionButton>
        </>
      }
    >
      {!remove && (
        <>
          <TextField label={w.zone} value={zone} onChange={setZone} test="zone" />
          <TextField
            label={w.keepDays}
            value={days}
            onChange={setDays}
            numeric
            error={valid ? undefined : w.invalidDays}
            test="days"
          />
        </>
      )}
      {preview.data && (
        <p data-test="preview">
          {remove
            ? w.willStop(pair.topic, pair.group)
            : w.willKeep(pair.topic, pair.group, preview.data.schedule.since)}{' '}
          {deleted > 0 && <span className="bad">{w.willDelete(deleted)}</span>}
        </p>
      )}
      <InlineError error={apply.error ?? preview.error} />
    </Dialog>
  )
}
