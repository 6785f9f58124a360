// /dlq/$group: a group's dead letters, with filters, resend and export.
import { Menu } from '@mantine/core'
import { useParams } from '@tanstack/react-router'
import { useMemo, useState } from 'react'
import { path, type Params } from '../../api/client'
import { lettersPath, useLetters, type LetterFilter } from '../../api/acts'
import type { DeadLetter } from '../../api/types'
import { now } from '../../app/live'
import { copy } from '../../app/say'
import { useUrl } from '../../app/url'
import { Histogram } from '../../charts/histogram'
import { useT, type Dictionary } from '../../i18n'
import { bars } from '../../lib/buckets'
import { apiCall } from '../../lib/cli'
import { bytes, count, middle } from '../../lib/format'
import { fromUrl, resolve } from '../../lib/range'
import { Answer, Loaded } from '../../parts/answer'
import { Act } from '../../parts/dialog'
import { Choice } from '../../parts/filters'
import { Go, GroupName, Swatch, Time, TopicName } from '../../parts/small'
import { Table, type Column } from '../../parts/table'
import { Value } from '../messages/filters'
import { useOpenMessage } from '../messages/page'
import { EditDialog } from './edit'
import { LetterPanel } from './panel'
import { Causes } from './causes'
import { ResendDialog, type Letter, type Wanted } from './resend'

const reasons = ['failed', 'timeout', 'given-up', 'unknown']

export const letterKey = (d: { broker: string; offset: number }) => `${d.broker}/${d.offset}`
/**
 * Returns the message ID for looking up a dead letter's lifecycle: its unique key, or else its
 * original ID.
 */
export const storyOf = (d: { uniqKey: string; originMessage: string }) => d.uniqKey || d.originMessage

/** Returns the short and long descriptions of why a message was dead-lettered. */
export const reasonOf = (d: { reason?: string }, w: Dictionary['dead']) => w.reasons[d.reason || 'unknown'] ?? { short: d.reason!, long: '' }

function useColumns(chosen: Set<string>, flip: (d: DeadLetter) => void): Column<DeadLetter>[] {
  const t = useT()
  return useMemo(() => {
    const c = t.messages.columns
    const w = t.dead
    return [
      { id: 'chosen', label: '✓', width: 40, fixed: true, value: (d) => (chosen.has(letterKey(d)) ? 1 : 0), render: (d) => <input type="checkbox" checked={chosen.has(letterKey(d))} onChange={() => flip(d)} aria-label={w.choose(storyOf(d))} tabIndex={-1} /> },
      { id: 'died', label: w.died, width: 176, fixed: true, value: (d) => d.storedAt, render: (d) => <Time ms={d.storedAt} precision="ms" /> },
      { id: 'topic', label: w.topic, width: 120, grow: 1, fixed: true, value: (d) => d.topic, render: (d) => <span className="cut"><Swatch name={d.topic} /> <TopicName name={d.topic} /></span> },
      { id: 'tag', label: c.tag, width: 90, grow: 0.5, fixed: true, value: (d) => d.tags ?? '', render: (d) => (d.tags ? <span className="tag">{d.tags}</span> : '') },
      { id: 'keys', label: c.keys, width: 130, grow: 1.2, fixed: true, value: (d) => d.keys ?? '', render: (d) => <span className="mono">{(d.keys ?? '').split(' ').slice(0, 5).join(' ')}</span> },
      { id: 'attempts', label: w.attempts, width: 84, right: true, fixed: true, value: (d) => d.attempts },
      { id: 'reason', label: w.reason, width: 150, fixed: true, value: (d) => d.reason ?? '', render: (d) => <span className={d.reason ? '' : 'dim'} title={reasonOf(d, w).long}>{reasonOf(d, w).short}</span> },
      { id: 'resent', label: w.resentAt, width: 176, fixed: true, value: (d) => d.resentAt ?? 0, render: (d) => (d.resentAt ? <span className="ok">✓ <Time ms={d.resentAt} /></span> : <span className="dim">{w.notResent}</span>) },
      { id: 'place', label: w.place, width: 130, right: true, fixed: true, value: letterKey, render: (d) => <>{d.broker} : {count(d.offset)}</> },
      { id: 'size', label: c.size, width: 80, right: true, fixed: true, hidden: true, value: (d) => d.bytes, render: (d) => bytes(d.bytes) },
      { id: 'id', label: c.id, width: 132, fixed: true, value: storyOf, render: (d) => <span className="mono" title={storyOf(d)}>{middle(storyOf(d))}</span> },
    ]
  }, [t, chosen, flip])
}

/** Reads the filter from the URL. If the URL has no time range, all retained dead letters match. */
function useFilter(): LetterFilter {
  const [params] = useUrl()
  const { last, from, to, topic, tag, key, state, attempts, reason } = params
  return useMemo(() => {
    const known = state === 'open' || state === 'resent' ? state : undefined
    const filter: LetterFilter = { topic, tag, key, state: known, reason: reasons.includes(reason ?? '') ? reason : undefined, attempts: /^[1-9]\d{0,5}$/.test(attempts ?? '') ? attempts : undefined }
    if (!last && !from) return filter
    const r = resolve(fromUrl({ last, from, to }), now())
    const whole = last ? { from: Math.floor(r.from / 1000) * 1e6 } : { from: Math.round(r.from) * 1000, to: Math.round(r.to) * 1000 }
    return { ...filter, ...whole }
  }, [last, from, to, topic, tag, key, state, attempts, reason])
}

export function DeadGroupPage() {
  const t = useT()
  const { group } = useParams({ strict: false }) as { group: string }
  const [params, set] = useUrl()
  const filter = useFilter()
  const query = useLetters(group, filter)
  const rows = useMemo(() => query.data?.pages.flatMap((p) => p.letters) ?? [], [query.data])
  const [chosen, setChosen] = useState<Set<string>>(new Set())
  const [wanted, setWanted] = useState<Wanted | undefined>()
  const total = query.data?.pages[0].total ?? 0
  const ranged = filter.from !== undefined
  const narrowed = ranged || !!(filter.topic || filter.tag || filter.key || filter.state || filter.attempts || filter.reason)
  return (
    <>
      <div className="head">
        <h1>{t.dead.ofGroup(group)}</h1>
        {query.data && <span className="say" data-test="state">{t.dead.kept(count(total))}</span>}
        <Goes at={query.data?.pages[0].deletesAt} />
        <span className="acts">
          <Act test="resend-chosen" disabled={chosen.size === 0} onClick={() => setWanted({ letters: rows.filter((d) => chosen.has(letterKey(d))) })}>{chosen.size ? t.dead.resendChosen(count(chosen.size)) : t.dead.resendChosenNone}</Act>
          <Act test="resend-all" disabled={total === 0} onClick={() => setWanted({ filter })}>{narrowed ? t.dead.resendMatching : t.dead.resendAll}</Act>
          <ExportMenu group={group} filter={filter} />
          <GroupName name={group} /> <Go to="/dlq" className="act quiet">{t.dead.title}</Go>
        </span>
      </div>
      <div className="strip">
        <Value name="key" first={params.key ?? ''} width={220} autoFocus={false} placeholder={t.messages.placeholders.key} done={(v) => v !== (params.key ?? '') && set({ key: v || undefined, sel: undefined }, false)} />
        <Value name="topic" first={params.topic ?? ''} width={180} autoFocus={false} placeholder={t.dead.topic} done={(v) => v !== (params.topic ?? '') && set({ topic: v || undefined, sel: undefined }, false)} />
        <Value name="tag" first={params.tag ?? ''} width={120} autoFocus={false} done={(v) => v !== (params.tag ?? '') && set({ tag: v || undefined, sel: undefined }, false)} />
        <Attempts />
        <Reason />
        <Choice name="state" standard="all" label={t.dead.resentAt} options={[{ id: 'all', label: t.dead.states.all }, { id: 'open', label: t.dead.states.open }, { id: 'resent', label: t.dead.states.resent }]} />
        {ranged && (
          <span className="chip">
            <span className="dim">{t.dead.inRange}</span>
            <button type="button" aria-label={t.removeFilter(t.dead.inRange)} onClick={() => set({ last: undefined, from: undefined, to: undefined }, false)}>×</button>
          </span>
        )}
        <span className="grow" />
        <span className="dim" style={{ fontSize: 13 }}>{t.dead.looking}</span>
      </div>
      <Causes group={group} filter={filter} resend={(letters: Letter[]) => setWanted({ letters })} />
      <Loaded query={query}>
        {() => <Letters key={group} group={group} rows={rows} narrowed={narrowed} more={query.hasNextPage} end={() => query.hasNextPage && !query.isFetchingNextPage && void query.fetchNextPage()} updatedAt={query.dataUpdatedAt} chosen={chosen} setChosen={setChosen} resend={(letters) => setWanted({ letters })} />}
      </Loaded>
      {wanted && <ResendDialog group={group} wanted={wanted} close={() => (setWanted(undefined), setChosen(new Set()))} />}
    </>
  )
}

const soon = 24 * 3600e3 // ms; matches the alert's default threshold

/** Shows when the oldest dead letter expires, as a warning during its last day. */
function Goes({ at }: { at?: number }) {
  const t = useT()
  if (!at) return null
  const warns = at - now() < soon
  return <span className={warns ? 'warn' : 'dim'} style={{ fontSize: 13 }} data-test="goes">{warns && '! '}{t.dead.goes} <Time ms={at} />{warns && <> · {t.dead.goesNext}</>}</span>
}

function Attempts() {
  const t = useT()
  const [params, set] = useUrl()
  return <input key={params.attempts ?? ''} className="input" style={{ width: 96 }} inputMode="numeric" defaultValue={params.attempts ?? ''} placeholder={t.dead.attempts} aria-label={t.dead.attempts} onBlur={(e) => set({ attempts: e.target.value.trim() || undefined }, false)} onKeyDown={(e) => e.key === 'Enter' && e.currentTarget.blur()} />
}

function Reason() {
  const w = useT().dead
  const [params, set] = useUrl()
  return (
    <select className="input" aria-label={w.reason} value={reasons.includes(params.reason ?? '') ? params.reason : ''} onChange={(e) => set({ reason: e.target.value || undefined, sel: undefined }, false)} data-test="reason">
      <option value="">{w.anyReason}</option>
      {reasons.map((r) => <option key={r} value={r}>{w.reasons[r].short}</option>)}
    </select>
  )
}

type LettersProps = { group: string; rows: DeadLetter[]; narrowed: boolean; more: boolean; end: () => void; updatedAt: number; chosen: Set<string>; setChosen: (s: Set<string>) => void; resend: (letters: DeadLetter[]) => void }

function Letters({ group, rows, narrowed, more, end, updatedAt, chosen, setChosen, resend }: LettersProps) {
  const t = useT()
  const [params, set] = useUrl()
  const openMessage = useOpenMessage()
  const flip = useMemo(
    () => (d: DeadLetter) => {
      const next = new Set(chosen)
      if (!next.delete(letterKey(d))) next.add(letterKey(d))
      setChosen(next)
    },
    [chosen, setChosen],
  )
  const columns = useColumns(chosen, flip)
  const picked = rows.find((d) => letterKey(d) === params.sel)
  const span = { from: (rows.at(-1)?.storedAt ?? 0) * 1000, to: (rows[0]?.storedAt ?? 0) * 1000 + 1 }
  const all = rows.length > 0 && rows.every((d) => chosen.has(letterKey(d)))
  return (
    <>
      {rows.length > 1 && <Histogram bars={bars(span, rows.map((d) => ({ atMicros: d.storedAt * 1000, count: 1 })), [], 60)} dim={false} label={t.dead.histogram} onRange={(from, to) => set({ last: undefined, from: String(Math.floor(from)), to: String(Math.ceil(to)) }, false)} />}
      <div className="split">
        <div className="grow fill">
          <Table
            rows={rows} columns={columns} rowKey={letterKey} name={`dead-letters-${group}`} label={t.dead.ofGroup(group)} end={end} open={(d, tab) => openMessage({ id: storyOf(d) }, tab)} pick={(d) => set({ sel: letterKey(d) })} mark={flip}
            picked={picked && letterKey(picked)} updatedAt={updatedAt} foot={rows.length > 0 && <button type="button" className="act quiet" onClick={() => setChosen(all ? new Set() : new Set(rows.map(letterKey)))}>{all ? t.dead.chooseNone : t.dead.chooseShown(count(rows.length), more)}</button>}
            empty={<Answer tone={narrowed ? undefined : 'ok'} title={narrowed ? t.dead.noneMatch : t.dead.empty}><p>{narrowed ? t.dead.noneMatchText : t.dead.emptyText}</p></Answer>}
          />
        </div>
        {picked && <LetterPanel letter={picked} close={() => set({ sel: undefined })} acts={<OneAct key={letterKey(picked)} letter={picked} resend={resend} />} />}
      </div>
    </>
  )
}

function OneAct({ letter, resend }: { letter: DeadLetter; resend: (letters: DeadLetter[]) => void }) {
  const t = useT()
  const [edits, setEdits] = useState(false)
  return (
    <>
      <Act test="resend-one" onClick={() => resend([letter])}>{letter.resentAt ? t.dead.resendAgain : t.dead.resend}</Act>
      <Act test="resend-edited" onClick={() => setEdits(true)}>{t.dead.edit.open}</Act>
      {edits && <EditDialog letter={letter} id={storyOf(letter)} close={() => setEdits(false)} />}
    </>
  )
}

function ExportMenu({ group, filter }: { group: string; filter: LetterFilter }) {
  const t = useT()
  const address = (format: string, with_: Params = {}) => path(lettersPath(group, '/export'), { ...filter, format, ...with_ })
  const x = t.dead.exports
  const bodies = { bodies: '1' }
  const items: [string, string, Params?][] = [[x.xlsx, 'xlsx'], [x.xlsxBodies, 'xlsx', bodies], [x.csv, 'csv'], [x.csvBodies, 'csv', bodies], [x.json, 'json'], [x.jsonl, 'jsonl'], [x.jsonlBodies, 'jsonl', bodies], [x.stories, 'jsonl', { stories: '1' }]]
  return (
    <Menu position="bottom-end" shadow="md">
      <Menu.Target>
        <button type="button" className="act" data-test="export">{t.exportAs}</button>
      </Menu.Target>
      <Menu.Dropdown>
        {items.map(([label, format, with_]) => (
          <Menu.Item key={label} component="a" href={address(format, with_)} download={`dead-letters-${group}.${format}`}>{label}</Menu.Item>
        ))}
        <Menu.Item onClick={() => void copy(apiCall(address('jsonl', bodies), location.origin), t.life.apiNote)}>{t.asApi}</Menu.Item>
        <div className="dim" style={{ padding: '4px 10px', fontSize: 12, maxWidth: 280 }}>{t.dead.exports.limit}</div>
      </Menu.Dropdown>
    </Menu>
  )
}
