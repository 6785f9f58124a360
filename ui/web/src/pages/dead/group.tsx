// /dlq/$group: a group's dead letters, with filters, resend and export.
import { Menu } from '@mantine/core'
import { useParams } from '@tanstack/react-router'
import { useMemo, useState } from 'react'
import { path, type Params } from '../../api/client'
import { deadLettersPath, useDeadLetters, type DeadLetterFilter } from '../../api/acts'
import type { DeadLetter } from '../../api/types'
import { now } from '../../app/live'
import { copy } from '../../app/say'
import { useUrl } from '../../app/url'
import { Histogram } from '../../charts/histogram'
import { useT, type Dictionary } from '../../i18n'
import { bars } from '../../lib/buckets'
import { curlGet } from '../../lib/cli'
import { bytes, count, truncateMiddle } from '../../lib/format'
import { fromUrl, resolve } from '../../lib/range'
import { StatusMessage, Loaded } from '../../parts/answer'
import { ActionButton } from '../../parts/dialog'
import { ChoiceFilter } from '../../parts/filters'
import { AppLink, GroupName, Swatch, Time, TopicName } from '../../parts/small'
import { Table, type Column } from '../../parts/table'
import { FilterInput } from '../messages/filters'
import { useOpenMessage } from '../messages/page'
import { EditDialog } from './edit'
import { DeadLetterPanel } from './panel'
import { Causes } from './causes'
import { ResendDialog, type ResendCandidate, type ResendTarget } from './resend'

const reasons = ['failed', 'timeout', 'given-up', 'unknown']

export const deadLetterKey = (d: { broker: string; offset: number }) => `${d.broker}/${d.offset}`
/**
 * Returns the message ID for looking up a dead letter's lifecycle: its unique key, or else its
 * original ID.
 */
export const lifecycleId = (d: { uniqKey: string; originMessage: string }) => d.uniqKey || d.originMessage

/** Returns the short and long descriptions of why a message was dead-lettered. */
export const reasonOf = (d: { reason?: string }, w: Dictionary['deadLetters']) => w.reasons[d.reason || 'unknown'] ?? { short: d.reason!, long: '' }

function useColumns(checked: Set<string>, toggle: (d: DeadLetter) => void): Column<DeadLetter>[] {
  const t = useT()
  return useMemo(() => {
    const c = t.messages.columns
    const w = t.deadLetters
    return [
      { id: 'chosen', label: '✓', width: 40, unsortable: true, value: (d) => (checked.has(deadLetterKey(d)) ? 1 : 0), render: (d) => <input type="checkbox" checked={checked.has(deadLetterKey(d))} onChange={() => toggle(d)} aria-label={w.select(lifecycleId(d))} tabIndex={-1} /> },
      { id: 'died', label: w.deadLetteredAt, width: 176, unsortable: true, value: (d) => d.storedAt, render: (d) => <Time ms={d.storedAt} precision="ms" /> },
      { id: 'topic', label: w.topic, width: 120, grow: 1, unsortable: true, value: (d) => d.topic, render: (d) => <span className="cut"><Swatch name={d.topic} /> <TopicName name={d.topic} /></span> },
      { id: 'tag', label: c.tag, width: 90, grow: 0.5, unsortable: true, value: (d) => d.tags ?? '', render: (d) => (d.tags ? <span className="tag">{d.tags}</span> : '') },
      { id: 'keys', label: c.keys, width: 130, grow: 1.2, unsortable: true, value: (d) => d.keys ?? '', render: (d) => <span className="mono">{(d.keys ?? '').split(' ').slice(0, 5).join(' ')}</span> },
      { id: 'attempts', label: w.attempts, width: 84, right: true, unsortable: true, value: (d) => d.attempts },
      { id: 'reason', label: w.reason, width: 150, unsortable: true, value: (d) => d.reason ?? '', render: (d) => <span className={d.reason ? '' : 'dim'} title={reasonOf(d, w).long}>{reasonOf(d, w).short}</span> },
      { id: 'resent', label: w.resentAt, width: 176, unsortable: true, value: (d) => d.resentAt ?? 0, render: (d) => (d.resentAt ? <span className="ok">✓ <Time ms={d.resentAt} /></span> : <span className="dim">{w.notResent}</span>) },
      { id: 'place', label: w.position, width: 130, right: true, unsortable: true, value: deadLetterKey, render: (d) => <>{d.broker} : {count(d.offset)}</> },
      { id: 'size', label: c.size, width: 80, right: true, unsortable: true, hidden: true, value: (d) => d.bytes, render: (d) => bytes(d.bytes) },
      { id: 'id', label: c.id, width: 132, unsortable: true, value: lifecycleId, render: (d) => <span className="mono" title={lifecycleId(d)}>{truncateMiddle(lifecycleId(d))}</span> },
    ]
  }, [t, checked, toggle])
}

/** Reads the filter from the URL. If the URL has no time range, all retained dead letters match. */
function useFilter(): DeadLetterFilter {
  const [params] = useUrl()
  const { last, from, to, topic, tag, key, state, attempts, reason } = params
  return useMemo(() => {
    const known = state === 'open' || state === 'resent' ? state : undefined
    const filter: DeadLetterFilter = { topic, tag, key, state: known, reason: reasons.includes(reason ?? '') ? reason : undefined, attempts: /^[1-9]\d{0,5}$/.test(attempts ?? '') ? attempts : undefined }
    if (!last && !from) return filter
    const r = resolve(fromUrl({ last, from, to }), now())
    const bounds = last ? { from: Math.floor(r.from / 1000) * 1e6 } : { from: Math.round(r.from) * 1000, to: Math.round(r.to) * 1000 }
    return { ...filter, ...bounds }
  }, [last, from, to, topic, tag, key, state, attempts, reason])
}

export function GroupDeadLettersPage() {
  const t = useT()
  const { group } = useParams({ strict: false }) as { group: string }
  const [params, set] = useUrl()
  const filter = useFilter()
  const query = useDeadLetters(group, filter)
  const rows = useMemo(() => query.data?.pages.flatMap((p) => p.letters) ?? [], [query.data])
  const [checked, setChecked] = useState<Set<string>>(new Set())
  const [target, setTarget] = useState<ResendTarget | undefined>()
  const total = query.data?.pages[0].total ?? 0
  const ranged = filter.from !== undefined
  const narrowed = ranged || !!(filter.topic || filter.tag || filter.key || filter.state || filter.attempts || filter.reason)
  return (
    <>
      <div className="head">
        <h1>{t.deadLetters.ofGroup(group)}</h1>
        {query.data && <span className="say" data-test="state">{t.deadLetters.count(count(total))}</span>}
        <Expiry at={query.data?.pages[0].deletesAt} />
        <span className="acts">
          <ActionButton test="resend-chosen" disabled={checked.size === 0} onClick={() => setTarget({ letters: rows.filter((d) => checked.has(deadLetterKey(d))) })}>{checked.size ? t.deadLetters.resendSelected(count(checked.size)) : t.deadLetters.resendSelectedNone}</ActionButton>
          <ActionButton test="resend-all" disabled={total === 0} onClick={() => setTarget({ filter })}>{narrowed ? t.deadLetters.resendMatching : t.deadLetters.resendAll}</ActionButton>
          <ExportMenu group={group} filter={filter} />
          <GroupName name={group} /> <AppLink to="/dlq" className="act quiet">{t.deadLetters.title}</AppLink>
        </span>
      </div>
      <div className="strip">
        <FilterInput name="key" initial={params.key ?? ''} width={220} autoFocus={false} placeholder={t.messages.placeholders.key} onCommit={(v) => v !== (params.key ?? '') && set({ key: v || undefined, sel: undefined }, false)} />
        <FilterInput name="topic" initial={params.topic ?? ''} width={180} autoFocus={false} placeholder={t.deadLetters.topic} onCommit={(v) => v !== (params.topic ?? '') && set({ topic: v || undefined, sel: undefined }, false)} />
        <FilterInput name="tag" initial={params.tag ?? ''} width={120} autoFocus={false} onCommit={(v) => v !== (params.tag ?? '') && set({ tag: v || undefined, sel: undefined }, false)} />
        <AttemptsFilter />
        <ReasonFilter />
        <ChoiceFilter name="state" defaultValue="all" label={t.deadLetters.resentAt} options={[{ id: 'all', label: t.deadLetters.states.all }, { id: 'open', label: t.deadLetters.states.open }, { id: 'resent', label: t.deadLetters.states.resent }]} />
        {ranged && (
          <span className="chip">
            <span className="dim">{t.deadLetters.inRange}</span>
            <button type="button" aria-label={t.removeFilter(t.deadLetters.inRange)} onClick={() => set({ last: undefined, from: undefined, to: undefined }, false)}>×</button>
          </span>
        )}
        <span className="grow" />
        <span className="dim" style={{ fontSize: 13 }}>{t.deadLetters.browsing}</span>
      </div>
      <Causes group={group} filter={filter} resend={(letters: ResendCandidate[]) => setTarget({ letters })} />
      <Loaded query={query}>
        {() => <DeadLetterTable key={group} group={group} rows={rows} narrowed={narrowed} more={query.hasNextPage} onEndReached={() => query.hasNextPage && !query.isFetchingNextPage && void query.fetchNextPage()} updatedAt={query.dataUpdatedAt} checked={checked} setChecked={setChecked} resend={(letters) => setTarget({ letters })} />}
      </Loaded>
      {target && <ResendDialog group={group} target={target} close={() => (setTarget(undefined), setChecked(new Set()))} />}
    </>
  )
}

const expiryWarningMillis = 24 * 3600e3 // ms; matches the alert's default threshold

/** Shows when the oldest dead letter expires, as a warning during its last day. */
function Expiry({ at }: { at?: number }) {
  const t = useT()
  if (!at) return null
  const expiresSoon = at - now() < expiryWarningMillis
  return <span className={expiresSoon ? 'warn' : 'dim'} style={{ fontSize: 13 }} data-test="goes">{expiresSoon && '! '}{t.deadLetters.expires} <Time ms={at} />{expiresSoon && <> · {t.deadLetters.expiresAdvice}</>}</span>
}

function AttemptsFilter() {
  const t = useT()
  const [params, set] = useUrl()
  return <input key={params.attempts ?? ''} className="input" style={{ width: 96 }} inputMode="numeric" defaultValue={params.attempts ?? ''} placeholder={t.deadLetters.attempts} aria-label={t.deadLetters.attempts} onBlur={(e) => set({ attempts: e.target.value.trim() || undefined }, false)} onKeyDown={(e) => e.key === 'Enter' && e.currentTarget.blur()} />
}

function ReasonFilter() {
  const w = useT().deadLetters
  const [params, set] = useUrl()
  return (
    <select className="input" aria-label={w.reason} value={reasons.includes(params.reason ?? '') ? params.reason : ''} onChange={(e) => set({ reason: e.target.value || undefined, sel: undefined }, false)} data-test="reason">
      <option value="">{w.anyReason}</option>
      {reasons.map((r) => <option key={r} value={r}>{w.reasons[r].short}</option>)}
    </select>
  )
}

type DeadLetterTableProps = { group: string; rows: DeadLetter[]; narrowed: boolean; more: boolean; onEndReached: () => void; updatedAt: number; checked: Set<string>; setChecked: (s: Set<string>) => void; resend: (letters: DeadLetter[]) => void }

function DeadLetterTable({ group, rows, narrowed, more, onEndReached, updatedAt, checked, setChecked, resend }: DeadLetterTableProps) {
  const t = useT()
  const [params, set] = useUrl()
  const openMessage = useOpenMessage()
  const toggle = useMemo(
    () => (d: DeadLetter) => {
      const next = new Set(checked)
      if (!next.delete(deadLetterKey(d))) next.add(deadLetterKey(d))
      setChecked(next)
    },
    [checked, setChecked],
  )
  const columns = useColumns(checked, toggle)
  const selected = rows.find((d) => deadLetterKey(d) === params.sel)
  const span = { from: (rows.at(-1)?.storedAt ?? 0) * 1000, to: (rows[0]?.storedAt ?? 0) * 1000 + 1 }
  const all = rows.length > 0 && rows.every((d) => checked.has(deadLetterKey(d)))
  return (
    <>
      {rows.length > 1 && <Histogram bars={bars(span, rows.map((d) => ({ atMicros: d.storedAt * 1000, count: 1 })), [], 60)} dim={false} label={t.deadLetters.histogram} onRange={(from, to) => set({ last: undefined, from: String(Math.floor(from)), to: String(Math.ceil(to)) }, false)} />}
      <div className="split">
        <div className="grow fill">
          <Table
            rows={rows} columns={columns} rowKey={deadLetterKey} name={`dead-letters-${group}`} label={t.deadLetters.ofGroup(group)} onEndReached={onEndReached} open={(d, tab) => openMessage({ id: lifecycleId(d) }, tab)} onSelect={(d) => set({ sel: deadLetterKey(d) })} onToggle={toggle}
            selected={selected && deadLetterKey(selected)} updatedAt={updatedAt} footer={rows.length > 0 && <button type="button" className="act quiet" onClick={() => setChecked(all ? new Set() : new Set(rows.map(deadLetterKey)))}>{all ? t.deadLetters.clearSelection : t.deadLetters.selectLoaded(count(rows.length), more)}</button>}
            empty={<StatusMessage tone={narrowed ? undefined : 'ok'} title={narrowed ? t.deadLetters.noneMatch : t.deadLetters.empty}><p>{narrowed ? t.deadLetters.noneMatchText : t.deadLetters.emptyText}</p></StatusMessage>}
          />
        </div>
        {selected && <DeadLetterPanel letter={selected} close={() => set({ sel: undefined })} actions={<PanelActions key={deadLetterKey(selected)} letter={selected} resend={resend} />} />}
      </div>
    </>
  )
}

function PanelActions({ letter, resend }: { letter: DeadLetter; resend: (letters: DeadLetter[]) => void }) {
  const t = useT()
  const [editing, setEditing] = useState(false)
  return (
    <>
      <ActionButton test="resend-one" onClick={() => resend([letter])}>{letter.resentAt ? t.deadLetters.resendAgain : t.deadLetters.resend}</ActionButton>
      <ActionButton test="resend-edited" onClick={() => setEditing(true)}>{t.deadLetters.edit.open}</ActionButton>
      {editing && <EditDialog letter={letter} id={lifecycleId(letter)} close={() => setEditing(false)} />}
    </>
  )
}

function ExportMenu({ group, filter }: { group: string; filter: DeadLetterFilter }) {
  const t = useT()
  const exportUrl = (format: string, extra: Params = {}) => path(deadLettersPath(group, '/export'), { ...filter, format, ...extra })
  const x = t.deadLetters.exports
  const bodies = { bodies: '1' }
  const items: [string, string, Params?][] = [[x.xlsx, 'xlsx'], [x.xlsxBodies, 'xlsx', bodies], [x.csv, 'csv'], [x.csvBodies, 'csv', bodies], [x.json, 'json'], [x.jsonl, 'jsonl'], [x.jsonlBodies, 'jsonl', bodies], [x.lifecycles, 'jsonl', { stories: '1' }]]
  return (
    <Menu position="bottom-end" shadow="md">
      <Menu.Target>
        <button type="button" className="act" data-test="export">{t.exportAs}</button>
      </Menu.Target>
      <Menu.Dropdown>
        {items.map(([label, format, extra]) => (
          <Menu.Item key={label} component="a" href={exportUrl(format, extra)} download={`dead-letters-${group}.${format}`}>{label}</Menu.Item>
        ))}
        <Menu.Item onClick={() => void copy(curlGet(exportUrl('jsonl', bodies), location.origin), t.lifecycle.curlCopied)}>{t.copyAsCurl}</Menu.Item>
        <div className="dim" style={{ padding: '4px 10px', fontSize: 12, maxWidth: 280 }}>{t.deadLetters.exports.limit}</div>
      </Menu.Dropdown>
    </Menu>
  )
}
