// The lookup of a list of business keys, which are pasted or read from a file.
import { useMutation } from '@tanstack/react-query'
import { useMemo, useState } from 'react'
import { micros } from '../../api/analysis'
import { maxImportBytes, type FileOptions } from '../../api/definitions'
import { Canceled, useJob } from '../../api/jobs'
import { exportKeys, lookUpKeys, type KeyFate, type KeyFates, type KeyList, type Pair } from '../../api/reconciliation'
import { download } from '../../app/toast'
import { useRange } from '../../app/url'
import { Unindexed } from '../../components/id-lookup'
import type { Column } from '../../components/column'
import { InlineError } from '../../components/dialog'
import { FileProblem } from '../../components/file-choice'
import { AppLink, Time } from '../../components/inline'
import { JobBar } from '../../components/job'
import { Table } from '../../components/table'
import { useT } from '../../i18n'
import { toBase64 } from '../../lib/base64'
import { count } from '../../lib/format'
import { useOpenMessage } from '../messages/page'
import { ExportMenu, toneOf, Totals } from './totals'

export function KeysTab({ pair }: { pair: Pair }) {
  const t = useT()
  const w = t.reconciliation
  const { range } = useRange()
  const [text, setText] = useState('')
  const [file, setFile] = useState<File>()
  const [column, setColumn] = useState('')
  const [field, setField] = useState('')
  const [options, setOptions] = useState<FileOptions>({})
  const workbook = !!file?.name.toLowerCase().endsWith('.xlsx')
  const source = file ?? new Blob([text])
  const job = useJob()
  const lookup = useMutation({
    mutationFn: async (chosen: FileOptions) => {
      const list: KeyList = {
        file: await toBase64(source),
        column,
        field: field || undefined,
        ...(file ? chosen : { encoding: 'utf-8' }),
      }
      return { list, result: await lookUpKeys(job, { ...pair, ...micros(range) }, list) }
    },
  })
  const tooLarge = source.size > maxImportBytes
  return (
    <>
      <form
        className="pad key-lookup"
        onSubmit={(e) => {
          e.preventDefault()
          lookup.mutate(options)
        }}
      >
        <label className="field">
          <span>{w.paste}</span>
          <textarea
            className="input lines mono"
            value={text}
            disabled={!!file}
            spellCheck={false}
            onChange={(e) => setText(e.target.value)}
            data-test="keys"
          />
        </label>
        <label className="field">
          <span>{w.file}</span>
          <input
            type="file"
            accept=".csv,.tsv,.txt,.xlsx"
            onChange={(e) => {
              setFile(e.target.files?.[0])
              setOptions({})
              lookup.reset()
            }}
          />
        </label>
        {workbook && (
          <label className="field">
            <span>{w.sheet}</span>
            <input
              className="input"
              value={options.sheet ?? ''}
              placeholder={w.detected}
              onChange={(e) => setOptions({ sheet: e.target.value })}
            />
          </label>
        )}
        <label className="field">
          <span>{w.column}</span>
          <input
            className="input"
            value={column}
            placeholder={w.detected}
            onChange={(e) => setColumn(e.target.value)}
          />
        </label>
        <label className="field" style={{ maxWidth: 240 }}>
          <span>{t.idLookup.field}</span>
          <input
            className="input"
            value={field}
            placeholder={w.detected}
            onChange={(e) => setField(e.target.value)}
            data-test="field"
          />
        </label>
        <div className="row">
          <button
            type="submit"
            className="act primary"
            data-test="look-up"
            disabled={source.size === 0 || tooLarge || lookup.isPending}
          >
            {lookup.isPending ? w.lookingUp : w.lookUp}
          </button>
          <span className={tooLarge ? 'bad' : 'dim'}>{tooLarge ? w.tooLarge : w.usesRange}</span>
        </div>
        {!(lookup.error instanceof Canceled) && (
          <FileProblem
            error={lookup.error}
            choose={(answer) => {
              setOptions(answer)
              lookup.mutate(answer)
            }}
          />
        )}
      </form>
      <JobBar job={job} />
      {lookup.data && <Fates pair={pair} {...lookup.data} />}
    </>
  )
}

function Fates({ pair, list, result }: { pair: Pair; list: KeyList; result: KeyFates }) {
  const t = useT()
  const w = t.reconciliation
  const openMessage = useOpenMessage()
  const [selected, select] = useState<{ row: string; reason?: string }>()
  const save = useMutation({
    mutationFn: async (format: string) => {
      const period = { ...pair, from: result.fromMicros, to: result.toMicros }
      download(`keys.${format}`, 'application/octet-stream', await exportKeys(period, list, format))
    },
  })
  const rows = useMemo(
    () =>
      result.fates.filter((f) => !selected || (f.fate === selected.row && (selected.reason ?? f.reason) === f.reason)),
    [result, selected],
  )
  const columns = useMemo<Column<KeyFate>[]>(() => {
    const names = Object.fromEntries(result.totals.map((r) => [r.row, r.text]))
    return [
      {
        id: 'key',
        label: w.key,
        width: 180,
        grow: 1,
        value: (f) => f.key,
        render: (f) => (
          <AppLink to="/keys/$key" params={{ key: f.key }} className="cut mono">
            {f.key}
          </AppLink>
        ),
      },
      {
        id: 'fate',
        label: w.outcome,
        width: 200,
        value: (f) => names[f.fate],
        render: (f) => <span className={toneOf(f.fate, 1)}>{names[f.fate]}</span>,
      },
      { id: 'reason', label: w.why, width: 200, value: (f) => w.reasons[f.reason] ?? f.reason },
      { id: 'messages', label: w.messages, width: 100, right: true, value: (f) => f.messages },
      { id: 'times', label: w.times, width: 130, right: true, value: (f) => f.times },
      {
        id: 'stored',
        label: w.storedAt,
        width: 160,
        value: (f) => f.storedMicros,
        render: (f) => (f.storedMicros ? <Time ms={f.storedMicros / 1000} /> : <span className="dim">–</span>),
      },
    ]
  }, [result, w])
  const consumed = result.fates.filter(
    (f) => f.fate === 'once' || f.fate === 'repeated' || (f.fate === 'unknown' && f.times > 0),
  ).length
  const unsearched = result.fates.find((f) => f.reason === 'not-indexed' || f.reason === 'hidden-id')
  return (
    <>
      <p data-test="answer" role="status" className="sentence">
        {w.keysConsumed(pair.group, count(consumed), count(result.fates.length))}
      </p>
      <div className="strip">
        <span className="dim grow">
          <Time ms={result.fromMicros / 1000} /> – <Time ms={result.toMicros / 1000} />
          {result.column && ` · ${w.readColumn(result.column)}`}
          {result.field && ` · ${t.idLookup.byField(result.field)}`}
          {result.otherFields && ` · ${t.idLookup.otherFields} ${result.otherFields.join(', ')}`}
          {result.duplicates > 0 && ` · ${w.duplicates(count(result.duplicates))}`}
          {result.ignoredRows.length > 0 && ` · ${w.ignored(result.ignoredRows.join(', '))}`}
        </span>
        <InlineError error={save.error} />
        <ExportMenu label={w.exportAll} onClick={save.mutate} />
      </div>
      <Unindexed ranges={result.unindexed} value={unsearched?.key} />
      <Totals
        rows={result.totals.filter((r) => r.messages > 0)}
        heading={w.tabs.keys}
        selected={selected?.row}
        onSelect={(row, reason) =>
          select(row === selected?.row && reason === selected.reason ? undefined : { row, reason })
        }
      />
      <div className="fill" style={{ minHeight: 300, marginTop: 12 }}>
        <Table
          rows={rows}
          columns={columns}
          rowKey={(f) => f.key}
          label={w.tabs.keys}
          name="key-fates"
          open={(f, tab) => f.id && openMessage({ id: f.id }, tab)}
        />
      </div>
    </>
  )
}
