// The offset reset dialog: choose queues and a target, preview, then see the result for each queue.
import { useState } from 'react'
import { offsetsPath, targetOffsets, planReset, resetOffsets, useRefetchAll } from '../../api/actions'
import { useOverview } from '../../api/queries'
import type { Group, ResetOutcome, QueueReset, ResetPlan, ResetRequest } from '../../api/types'
import { useZone } from '../../app/prefs'
import { now } from '../../app/live'
import { useT } from '../../i18n'
import { brokerCli } from '../../lib/cli'
import { count } from '../../lib/format'
import { parseTime, stamp, fullTimestamp } from '../../lib/time'
import {
  resetChoices,
  validateForm,
  changedQueues,
  queuesToReset,
  resetTotals,
  toResetRequest,
  unsubscribedTopics,
  type Form,
} from '../../lib/reset'
import { ActionButton, CopyCommandButtons, Dialog, InlineError, ConfirmName } from '../../components/dialog'
import { TextField } from '../../components/text-field'
import { Time } from '../../components/inline'

type State = { busy: boolean; plan?: ResetPlan; submitted?: ResetRequest; outcomes?: ResetOutcome[]; error?: unknown }

export function ResetDialog({ group, close }: { group: Group; close: () => void }) {
  const t = useT()
  const w = t.reset
  const refetchAll = useRefetchAll()
  const zone = useZone()
  const [form, setForm] = useState<Form>({
    topic: '',
    queue: '',
    to: 'time',
    time: stamp(now() - 3600e3, zone, 0),
    offset: '',
  })
  const [state, setState] = useState<State>({ busy: false })
  const [typed, setTyped] = useState('')
  const request = state.submitted ?? toResetRequest(form, parseTime(form.time, zone, now()), now())
  const moves = queuesToReset(state.plan?.queues ?? [], form.to)
  const perform = async (f: () => Promise<Partial<State>>) => {
    setState((s) => ({ ...s, busy: true, error: undefined }))
    try {
      const result = await f()
      setState((s) => ({ ...s, ...result, busy: false }))
    } catch (error) {
      setState((s) => ({ ...s, busy: false, error }))
    }
  }
  const preview = () => perform(async () => ({ plan: await planReset(group.name, request!), submitted: request }))
  const run = () => perform(async () => ({ outcomes: await resetOffsets(group.name, moves) })).then(refetchAll)
  const actions = (
    <>
      {request && !state.outcomes && (
        <ResetCommands group={group.name} request={request} moves={state.plan ? moves : undefined} />
      )}
      {state.plan && !state.outcomes && (
        <button type="button" className="act" onClick={() => setState({ busy: false })}>
          {t.actions.back}
        </button>
      )}
      <button type="button" className="act" onClick={close}>
        {state.outcomes ? t.close : t.actions.cancel}
      </button>
      {!state.plan && (
        <ActionButton primary test="reset-preview" disabled={!request || state.busy} onClick={() => void preview()}>
          {w.preview}
        </ActionButton>
      )}
      {state.plan && !state.outcomes && (
        <ActionButton
          danger
          test="reset-go"
          disabled={typed !== group.name || moves.length === 0 || state.busy}
          onClick={() => void run()}
        >
          {w.confirm(count(moves.length))}
        </ActionButton>
      )}
    </>
  )
  return (
    <Dialog title={w.title(group.name)} close={close} actions={actions} busy={state.busy} size={860}>
      {!state.plan && <ResetForm group={group} form={form} onChange={(p) => setForm({ ...form, ...p })} />}
      {state.plan && !state.outcomes && (
        <>
          <Preview group={group} plan={state.plan} since={request?.storedMillis} />
          {moves.length > 0 && (
            <>
              <p className={state.plan.online ? 'warn' : 'dim'}>{state.plan.online ? `! ${w.online}` : w.offline}</p>
              <p className="dim">{w.exactOffsets}</p>
              <ConfirmName name={group.name} value={typed} onChange={setTyped} />
            </>
          )}
        </>
      )}
      {state.outcomes && <Outcomes outcomes={state.outcomes} plan={state.plan!} />}
      <InlineError error={state.error} />
    </Dialog>
  )
}

const targets = ['time', 'earliest', 'latest', 'offset'] as const

function ResetForm({ group, form, onChange }: { group: Group; form: Form; onChange: (p: Partial<Form>) => void }) {
  const t = useT()
  const w = t.reset
  const { topics, queues } = resetChoices(group, form.topic)
  const needsQueue = form.to === 'offset'
  return (
    <>
      <fieldset className="plain">
        <legend>{w.scope}</legend>
        <div className="row wrap" style={{ marginBottom: 10 }}>
          <select
            className="input"
            aria-label={t.groups.topic}
            data-test="reset-topic"
            value={form.topic}
            onChange={(e) => onChange({ topic: e.target.value, queue: '' })}
          >
            {!needsQueue && <option value="">{w.allTopics}</option>}
            {needsQueue && form.topic === '' && <option value="">{t.groups.topic} …</option>}
            {topics.map((x) => (
              <option key={x} value={x}>
                {x}
              </option>
            ))}
          </select>
          {form.topic && (
            <select
              className="input"
              aria-label={t.groups.queue}
              value={form.queue}
              onChange={(e) => onChange({ queue: e.target.value })}
            >
              {!needsQueue && <option value="">{w.allQueues}</option>}
              {needsQueue && form.queue === '' && <option value="">{t.groups.queue} …</option>}
              {queues.map((q) => (
                <option key={`${q.broker}/${q.queueId}`} value={`${q.broker}/${q.queueId}`}>
                  {w.queueOf(q.broker, q.queueId)}
                </option>
              ))}
            </select>
          )}
          {!form.topic && <span className="dim">{w.allTopicsNote}</span>}
        </div>
      </fieldset>
      <fieldset className="plain">
        <legend>{w.to}</legend>
        <div className="row wrap" role="radiogroup" aria-label={w.to} style={{ gap: 4, marginBottom: 8 }}>
          {targets.map((x) => (
            <label key={x} className={form.to === x ? 'act on' : 'act'} style={{ gap: 6 }}>
              <input
                type="radio"
                name="reset-to"
                checked={form.to === x}
                onChange={() => onChange({ to: x })}
                data-test={`reset-to-${x}`}
              />{' '}
              {w.targets[x]}
            </label>
          ))}
        </div>
        <p className="dim">{w.targetNotes[form.to]}</p>
      </fieldset>
      {form.to === 'time' && <TimeField form={form} onChange={onChange} />}
      {form.to === 'offset' && (
        <OffsetField
          form={form}
          onChange={onChange}
          queue={queues.find((q) => `${q.broker}/${q.queueId}` === form.queue)}
        />
      )}
      <p className={group.online ? 'warn' : 'dim'}>{group.online ? `! ${w.online}` : w.offline}</p>
    </>
  )
}

type FieldProps = { form: Form; onChange: (p: Partial<Form>) => void }

function TimeField({ form, onChange }: FieldProps) {
  const t = useT()
  const zone = useZone()
  const millis = parseTime(form.time, zone, now())
  const problem = validateForm(form, millis, now())
  const error =
    problem === 'time'
      ? t.range.invalid(form.time.trim())
      : problem === 'future'
        ? t.reset.future(fullTimestamp(millis!, zone))
        : ''
  return (
    <TextField
      label={t.reset.time}
      hint={t.range.hint}
      value={form.time}
      onChange={(time) => onChange({ time })}
      error={error}
      note={error ? '' : t.reset.interpretedAs(fullTimestamp(millis!, zone))}
      test="reset-time"
    />
  )
}

function OffsetField({ form, onChange, queue }: FieldProps & { queue?: { min: number; max: number } }) {
  const t = useT()
  const w = t.reset
  const problem = validateForm(form, undefined, 0)
  const error = problem === 'offset' && form.offset.trim() ? w.badOffset(form.offset.trim()) : ''
  return (
    <TextField
      numeric
      label={w.offset}
      hint={queue && w.offsetRange(count(queue.min), count(queue.max))}
      value={form.offset}
      onChange={(offset) => onChange({ offset })}
      error={error}
      note={problem === 'queue' ? w.needsQueue : ''}
      test="reset-offset"
    />
  )
}

export function Preview({ group, plan, since }: { group: Group; plan: ResetPlan; since?: number }) {
  const t = useT()
  const zone = useZone()
  const w = t.reset
  const { again, skipped, unknown } = resetTotals(plan.queues)
  const unchanged = changedQueues(plan.queues).length === 0
  return (
    <>
      <p role="status" data-test="reset-sums">
        <b>
          {unchanged ? w.unchanged : unknown < plan.queues.length && w.summary(count(again), count(skipped))}
          {unknown > 0 && ` ${w.countsUnknown(count(unknown))}`}
        </b>
      </p>
      {plan.queues.some((q) => q.estimated) && <p>{w.estimated}</p>}
      {unsubscribedTopics(group, plan.queues).map((topic) => (
        <p key={topic} className="warn">
          ! {w.unsubscribed(topic)}
        </p>
      ))}
      {since !== undefined && <p data-test="reset-since">{w.since(fullTimestamp(since, zone))}</p>}
      <QueueTable plan={plan} />
    </>
  )
}

const queueKey = (p: { brokerGroup: string; topic: string; queueId: number }) =>
  `${p.brokerGroup}/${p.topic}/${p.queueId}`

export function QueueTable({ plan, outcomes }: { plan: ResetPlan; outcomes?: Map<string, ResetOutcome> }) {
  const t = useT()
  const w = t.reset
  const several = new Set(plan.queues.map((q) => q.brokerGroup)).size > 1
  const rows = outcomes
    ? plan.queues.filter((q) => outcomes.has(queueKey(q))).map((q) => outcomes.get(queueKey(q))?.effect ?? q)
    : plan.queues
  return (
    <div className="scroll" tabIndex={0} role="group" aria-label={w.preview}>
      <table className="plain-table" data-test="reset-places">
        <thead>
          <tr>
            <th scope="col">{t.groups.topic}</th>
            {several && <th scope="col">{t.groups.broker}</th>}
            <th scope="col" className="num">
              {w.queue}
            </th>
            <th scope="col" className="num">
              {w.from}
            </th>
            <th scope="col" className="num">
              {w.toOffset}
            </th>
            <th scope="col" className="num">
              {w.redelivered}
            </th>
            <th scope="col" className="num">
              {w.skipped}
            </th>
            {outcomes ? <th scope="col">{w.outcome}</th> : <th scope="col">{w.stored}</th>}
          </tr>
        </thead>
        <tbody>
          {rows.map((q) => {
            const o = outcomes?.get(queueKey(q))
            const none = q.committed < 0 ? '–' : '0'
            return (
              <tr key={queueKey(q)}>
                <td>{q.topic}</td>
                {several && <td>{q.brokerGroup}</td>}
                <td className="num">{q.queueId}</td>
                <td className="num">{q.committed < 0 ? <span className="dim">{w.unset}</span> : count(q.committed)}</td>
                <td className="num">{count(q.to)}</td>
                <td className="num">
                  {q.messagesAgain ? (
                    <span className="warn">↻ {count(q.messagesAgain)}</span>
                  ) : (
                    <span className="dim">{none}</span>
                  )}
                </td>
                <td className="num">
                  {q.messagesSkipped ? (
                    <span className="bad">↷ {count(q.messagesSkipped)}</span>
                  ) : (
                    <span className="dim">{none}</span>
                  )}
                </td>
                {o ? (
                  <td>
                    <span className={o.outcome === 'moved' ? 'ok' : 'bad'}>
                      {o.outcome === 'moved' ? '✓' : '✕'} {w.outcomes[o.outcome] ?? o.outcome}
                    </span>{' '}
                    <span className="dim">{o.why}</span>
                  </td>
                ) : (
                  <td className="nowrap">
                    <StoredRange queue={q} />
                  </td>
                )}
              </tr>
            )
          })}
        </tbody>
      </table>
    </div>
  )
}

function StoredRange({ queue: q }: { queue: QueueReset }) {
  if (!q.oldestMillis) return null
  return (
    <>
      <Time ms={q.oldestMillis} /> – <Time ms={q.newestMillis} />
    </>
  )
}

function Outcomes({ outcomes, plan }: { outcomes: ResetOutcome[]; plan: ResetPlan }) {
  const t = useT()
  const moved = outcomes.filter((o) => o.outcome === 'moved').length
  return (
    <>
      <p role="status" data-test="reset-outcome">
        <b className={moved === outcomes.length ? 'ok' : 'bad'}>
          {t.reset.moved(count(moved), count(outcomes.length))}
        </b>
      </p>
      <QueueTable plan={plan} outcomes={new Map(outcomes.map((o) => [queueKey(o), o]))} />
      <p className="dim">{t.reset.undo}</p>
    </>
  )
}

function ResetCommands({ group, request, moves }: { group: string; request: ResetRequest; moves?: QueueReset[] }) {
  const broker = useOverview().data?.node.storeHost ?? '127.0.0.1:10911'
  const to =
    request.to === 'offset'
      ? ['--offset', String(request.offset)]
      : ['--to', request.to === 'time' ? new Date(request.storedMillis!).toISOString() : request.to]
  const args = request.topic
    ? [
        'group',
        'reset-offset',
        group,
        '--topic',
        request.topic,
        ...to,
        ...(request.queueId !== undefined && request.queueId !== null
          ? ['--queue', String(request.queueId), '--broker-group', request.brokerGroup!]
          : []),
        ...(moves ? ['--yes'] : []),
      ]
    : undefined
  return (
    <CopyCommandButtons
      cli={args && brokerCli(args, broker)}
      path={offsetsPath(group, moves ? 'reset' : 'plan')}
      body={moves ? { queues: targetOffsets(moves) } : request}
    />
  )
}
