// The text of a waterfall's rows.
import type { ReactNode } from 'react'
import type { HandlerError, Verdict } from '../../api/types'
import { useT, type Dictionary } from '../../i18n'
import { clientName } from '../../lib/clients'
import { count, duration } from '../../lib/format'
import { copiesOf } from '../../lib/waterfall/model'
import { workMicros, type Line, type Row } from '../../lib/waterfall/rows'
import { isLong, nameClass } from '../../lib/names'
import { Swatch } from '../../components/inline'
import { ackedWithErrorMark, describeItem, isAckedWithError, toneOf, type Tone } from '../message/labels'

/** The verdict and the error in the page's headline, which the rows do not repeat. */
export type Said = { verdict?: Verdict; errorId?: string }

export function rowTitle(row: Row, t: Dictionary): string {
  const w = t.waterfall
  switch (row.kind) {
    case 'group':
      return row.verdict!.group
    case 'attempt':
      return row.attempt ? w.attempt(row.attempt) : w.unknownAttempt
    case 'resent':
      return w.resent
    case 'succeeded':
      return w.groups(count(row.children.length))
    case 'more':
      return w.moreAttempts(count(row.children.length))
    case 'leaders':
      return t.lifecycle.lanes.leaders
    default:
      return [row.entry.topic, row.entry.tag].filter(Boolean).join(' / ')
  }
}

export function RowName({ row }: { row: Row }): ReactNode {
  const t = useT()
  if (row.kind === 'group') return <span className={nameClass(rowTitle(row, t))}>{rowTitle(row, t)}</span>
  if (row.kind !== 'message' && row.kind !== 'rejected') return <span className="cut">{rowTitle(row, t)}</span>
  return (
    <span className={isLong(row.entry.topic) ? 'name long' : 'cut'}>
      <Swatch name={row.entry.topic} /> <b>{row.entry.topic}</b> <span className="dim">{row.entry.tag}</span>
    </span>
  )
}

/** Cuts a name in the middle if it does not fit, because keys and names often differ only at the end. Its parent must be a flex box. */
export function MiddleCut({ text, keptEnd = 6 }: { text: string; keptEnd?: number }): ReactNode {
  return (
    <>
      <span className="cut">{text.slice(0, -keptEnd)}</span>
      <span>{text.slice(-keptEnd)}</span>
    </>
  )
}

export function RowResult({ row }: { row: Row }): ReactNode {
  const t = useT()
  const { tone, sign, text } = resultOf(row, t)
  const work = row.kind === 'group' || row.kind === 'attempt' ? workMicros(row) : undefined
  return (
    <>
      <span className={tone}>
        <span aria-hidden="true">{sign}</span> {text}
      </span>{' '}
      {work !== undefined && <span className="dim">{work < 1000 ? '< 1 ms' : duration(work)}</span>}
    </>
  )
}

type Result = { tone: Tone; sign: string; text: string }

function resultOf(row: Row, t: Dictionary): Result {
  const w = t.waterfall
  if (row.kind === 'rejected') return { tone: 'bad', sign: '✕', text: w.rejected }
  if (row.kind === 'message') return { tone: 'none', sign: '', text: w.sent }
  if (row.kind === 'attempt') return attemptResult(row, t)
  if (row.kind === 'more' || row.kind === 'resent' || !row.verdict) return { tone: '', sign: '', text: '' }
  if (row.verdict.unused) return { ...toneOf(row.verdict), text: t.lists.unused.filter }
  if (isAckedWithError(row.verdict)) return { ...ackedWithErrorMark, text: w.ackedWithError }
  return { ...toneOf(row.verdict), text: w.states[row.verdict.state] ?? row.verdict.state }
}

/** Uses only the broker's records of an attempt and its application's report. */
function attemptResult(row: Row, t: Dictionary): Result {
  const w = t.waterfall
  const has = (kind: string): boolean => row.items.some((i) => i.kind === kind)
  const failedCall = row.items.some((i) => i.kind === 'process' && i.tone === 'bad')
  if (has('leaseExpired')) return { tone: 'warn', sign: '↻', text: w.timedOut }
  if (has('sentBack') || has('dead') || failedCall) return { tone: 'bad', sign: '✕', text: w.failed }
  if (has('ack') && row.reports.some((a) => a.acknowledged && a.errors.length > 0))
    return { ...ackedWithErrorMark, text: w.ackedWithError }
  if (has('ack')) return { tone: 'ok', sign: '✓', text: w.states.consumed }
  if (has('unanswered')) return { tone: 'warn', sign: '↻', text: w.states.delivered }
  if (has('invisibleChanged')) return { tone: 'warn', sign: '↻', text: w.postponed }
  return { tone: 'none', sign: '?', text: w.noOutcome }
}

export function errorTitle(e: HandlerError, t: Dictionary): string {
  const [message, cause] = e.message.split('\nCaused by: ')
  const type = e.type.slice(e.type.lastIndexOf('.') + 1)
  if (e.masked) return [e.causeType || type, t.handlers.masked].filter(Boolean).join(': ')
  return cause?.replace(/^[\w.$]*\./, '') || [type, message].filter(Boolean).join(': ') || e.detail || e.place
}

const wasResent = (row: Row): boolean => row.items.some((i) => i.kind === 'resent')

type Details = { text: string; tone: Tone }

/** Returns the last column. An error is spelled out once, and later rows refer to it. */
export function detailsOf(lines: Line[], said: Said, t: Dictionary): Details[] {
  const w = t.waterfall
  const references = new Map<string, string>(said.errorId ? [[said.errorId, w.errorAbove]] : [])
  return lines.map(({ row, open }): Details => {
    const attemptsShowIt = open && row.children[0].kind === 'attempt'
    const error = attemptsShowIt ? undefined : row.reports.findLast((a) => a.errors.length > 0)?.errors[0]
    if (!error) return { text: describeRow(row, said, t), tone: 'none' }
    const reference = references.get(error.id)
    if (reference) return { text: reference, tone: 'none' }
    references.set(
      error.id,
      w.sameError(row.kind === 'attempt' ? rowTitle(row, t) : row.verdict?.group || row.entry.topic),
    )
    const title = errorTitle(error, t)
    const succeededLater = row.kind === 'group' && row.verdict!.state === 'consumed' && row.verdict!.attempts > 1
    return succeededLater
      ? {
          text: w.earlierError(wasResent(row) ? w.afterResend : w.afterAttempts(row.verdict!.attempts), title),
          tone: 'none',
        }
      : { text: title, tone: 'bad' }
  })
}

function describeRow(row: Row, said: Said, t: Dictionary): string {
  const w = t.waterfall
  const v = row.verdict
  switch (row.kind) {
    case 'rejected':
      return row.entry.text
    case 'message':
      return describeMessage(row, t)
    case 'leaders':
      return row.items
        .map((i) => (i.kind === 'noLeader' ? `${describeItem(i, t)} ${duration(i.to - i.from)}` : describeItem(i, t)))
        .join(' → ')
    case 'succeeded':
      return row.children.map((r) => r.verdict!.group).join(', ')
    case 'more':
      return ''
    case 'resent':
      return row.items[0].client ? w.by(clientName(row.items[0].client)) : ''
    case 'attempt':
      return row.items.find((i) => i.error)?.error ?? repeatOf(row)?.text ?? describeWork(row, t)
    case 'group':
      if (v === said.verdict) return row.lifecycle?.life.attemptsCut ? w.attemptsCut : ''
      if (v!.code === 'filtered' || v!.code === 'filtered-by-expression') return w.subscribes(v!.values.expression)
      if (v!.state !== 'consumed') return v!.text
      if (v!.repeats.some(isSurprising)) return v!.repeats.findLast(isSurprising)!.text
      return v!.attempts > 1 ? w.afterAttempts(v!.attempts) : describeWork(row, t)
  }
}

type Repeat = Verdict['repeats'][number]

/** Reports whether a redelivery needs an explanation. One that follows a failure does not. */
export const isSurprising = (r: Repeat): boolean => r.cause !== 'consumer-failure'

const repeatOf = (row: Row): Repeat | undefined =>
  row.verdict!.repeats.find(
    (r) => isSurprising(r) && row.items.some((i) => i.kind === 'delivered' && i.from === r.atMicros),
  )

function describeMessage({ entry, lifecycle, children }: Row, t: Dictionary): string {
  const w = t.waterfall
  const producer = (lifecycle && copiesOf(lifecycle)[0].producerGroup) || clientName(entry.producer)
  const repeated = lifecycle?.sends.find((s) => s.number === entry.send && s.number > 1)?.text
  const hasGroups = children.some((r) => r.verdict)
  const groupsHidden = lifecycle?.gaps.some((g) => g.code === 'hidden-groups')
  const ofUnjudged = lifecycle ? w.otherGroupsUnknown : w.unchecked
  const readers = groupsHidden ? w.hiddenGroups : !entry.judged ? ofUnjudged : !hasGroups && w.noGroups
  return [readers, repeated, producer && w.by(producer), entry.cause && w.causeInferred].filter(Boolean).join(' · ')
}

/** Names the consumer, and a call that took most of its time. */
function describeWork(row: Row, t: Dictionary): string {
  const report = row.reports.at(-1)
  const client = row.items.findLast((i) => i.kind === 'delivered')?.client ?? ''
  const tookMost = report?.call && report.callMicros >= report.durationMicros / 2
  const call = tookMost && t.waterfall.call(report.call, duration(report.callMicros))
  return [call, clientName(client) || report?.service].filter(Boolean).join(' · ')
}
