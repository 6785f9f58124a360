// The resend dialog: confirmation, progress, then the result for each dead letter.
import { useEffect, useRef, useState } from 'react'
import {
  fetchDeadLetters,
  deadLettersPath,
  resend,
  useRefetchAll,
  type DeadLetterFilter,
  type DeadLetterRef,
} from '../../api/actions'
import { get } from '../../api/client'
import { useGroup, useOverview } from '../../api/queries'
import type { DeadLetter, MessageLifecycle, ResendResult } from '../../api/types'
import { showToast } from '../../app/toast'
import { useT } from '../../i18n'
import { batchSize, collect, resendInBatches, tally } from '../../lib/batches'
import { brokerCli } from '../../lib/cli'
import { awaitCanary, type CanaryOutcome } from '../../lib/canary'
import { count, truncateMiddle } from '../../lib/format'
import { consumerCount } from '../../lib/consumers'
import { ActionButton, CopyCommandButtons, Dialog, InlineError, Progress } from '../../components/dialog'
import { AppLink, Time, TopicName } from '../../components/inline'
import { ResendOptionFields, defaultOptions, validOptions, type ResendOptions } from './resend-options'

/** The fields of a dead letter that the dialog needs. */
export type ResendCandidate = Pick<
  DeadLetter,
  'broker' | 'offset' | 'topic' | 'uniqKey' | 'originMessage' | 'keys' | 'businessId' | 'resentAt'
>
export type ResendTarget = { letters: ResendCandidate[] } | { filter: DeadLetterFilter }

const maxShown = 300
const pageSize = 1000

type State = {
  phase: 'gather' | 'ask' | 'first' | 'run' | 'done'
  found: ResendCandidate[]
  more: boolean
  done: number
  outcomes: ResendResult[]
  canary?: CanaryOutcome
  error?: unknown
}

const wait = (ms: number) => new Promise<void>((done) => setTimeout(done, ms))

export function ResendDialog({ group, target, close }: { group: string; target: ResendTarget; close: () => void }) {
  const t = useT()
  const w = t.deadLetters.dialog
  const refetchAll = useRefetchAll()
  const given = 'letters' in target ? target.letters : undefined
  const [s, setState] = useState<State>({
    phase: given ? 'ask' : 'gather',
    found: given ?? [],
    more: false,
    done: 0,
    outcomes: [],
  })
  const [again, setAgain] = useState(false)
  const [customOptions, setOptions] = useState<ResendOptions | undefined>()
  const stop = useRef(false)
  // Without the dialog, as after the browser's Back button, nobody could see or stop the resend.
  useEffect(() => () => void (stop.current = true), [])
  const patch = (p: Partial<State>) => setState((old) => ({ ...old, ...p }))
  useEffect(() => {
    if (!('filter' in target)) return
    let canceled = false
    collect(
      (before) => fetchDeadLetters(group, target.filter, pageSize, before),
      () => canceled,
    )
      .then(({ found, more }) => canceled || patch({ phase: 'ask', found, more }))
      .catch((error: unknown) => canceled || patch({ phase: 'ask', error }))
    return () => void (canceled = true)
  }, [group, target])
  const before = s.found.filter((d) => d.resentAt).length
  const toResend = again ? s.found : s.found.filter((d) => !d.resentAt)
  const options = customOptions ?? defaultOptions(toResend.length)
  /** Resends one dead letter on its own and waits for the group to consume it. */
  const sendCanary = async (letter: ResendCandidate): Promise<{ one: ResendResult[]; outcome: CanaryOutcome }> => {
    const one = await resendInBatches(
      [letter],
      (batch) => resend(group, batch, again),
      () => {},
      () => false,
    )
    if (one[0].outcome !== 'resent') return { one, outcome: 'failed' }
    const id = letter.uniqKey || letter.originMessage
    return {
      one,
      outcome: await awaitCanary(
        () => get<MessageLifecycle>(`/messages/${encodeURIComponent(id)}`),
        group,
        one[0],
        wait,
        () => stop.current,
      ),
    }
  }
  const run = async () => {
    stop.current = false
    const all = [...toResend].reverse() // oldest first
    const refsOf = (list: ResendCandidate[]): DeadLetterRef[] => list.map(({ broker, offset }) => ({ broker, offset }))
    // The canary needs an ID so that its lifecycle can be polled.
    const known = all.find((d) => d.uniqKey || d.originMessage)
    let refs = refsOf(all)
    let before: ResendResult[] = []
    if (options.canary && all.length > 1 && known) {
      patch({ phase: 'first', done: 0, outcomes: [], canary: undefined, error: undefined })
      const { one, outcome } = await sendCanary(known)
      before = one
      refs = refsOf(all.filter((d) => d !== known))
      patch({ canary: outcome })
      if (outcome !== 'consumed') stop.current = true
    }
    patch({ phase: 'run', done: before.length, outcomes: [], error: undefined })
    const limits = { perSecond: Number(options.perSecond), failures: Number(options.failures), wait }
    const outcomes = [
      ...before,
      ...(await resendInBatches(
        refs,
        (batch) => resend(group, batch, again),
        (p) => patch({ done: before.length + p.done }),
        () => stop.current,
        limits,
      )),
    ]
    patch({ phase: 'done', outcomes, done: outcomes.length })
    if (stop.current)
      showToast(w.stopped(count(outcomes.filter((o) => o.outcome === 'resent').length), count(all.length)))
    refetchAll()
  }
  const cancel = () => {
    stop.current = true
    close()
  }
  const running = s.phase === 'run' || s.phase === 'first'
  const actions = (
    <>
      {s.phase === 'ask' && toResend.length > 0 && <ResendCommands group={group} letters={toResend} again={again} />}
      {running && (
        <button type="button" className="act" onClick={() => (stop.current = true)}>
          {w.stop}
        </button>
      )}
      {!running && (
        <button type="button" className="act" onClick={cancel}>
          {s.phase === 'done' ? t.close : t.actions.cancel}
        </button>
      )}
      {s.phase === 'ask' && (
        <ActionButton
          primary
          test="resend-go"
          disabled={toResend.length === 0 || !validOptions(options)}
          onClick={() => void run()}
        >
          {w.confirm(count(toResend.length))}
        </ActionButton>
      )}
    </>
  )
  return (
    <Dialog title={w.title(group)} close={cancel} actions={actions} busy={running} size={760}>
      {s.phase === 'gather' && <p role="status">{w.counting} …</p>}
      {s.phase === 'ask' && <Confirmation group={group} state={s} before={before} again={again} setAgain={setAgain} />}
      {s.phase === 'ask' && toResend.length > 1 && <ResendOptionFields options={options} onChange={setOptions} />}
      {s.phase === 'first' && (
        <p role="status" data-test="first-waits">
          {t.deadLetters.resendOptions.waiting} …
        </p>
      )}
      {s.phase === 'run' && (
        <>
          <p role="status">{w.running(count(s.done), count(toResend.length))}</p>
          <Progress done={s.done} total={toResend.length} />
          <p className="dim">{w.batches(batchSize)}</p>
        </>
      )}
      {s.phase === 'done' && s.canary && (
        <p className={s.canary === 'consumed' ? 'ok' : 'warn'} data-test="first-outcome">
          {t.deadLetters.resendOptions.outcomes[s.canary]}
        </p>
      )}
      {s.phase === 'done' && <Outcomes outcomes={s.outcomes} letters={s.found} />}
      <InlineError error={s.error} />
    </Dialog>
  )
}

type ConfirmationProps = { group: string; state: State; before: number; again: boolean; setAgain: (v: boolean) => void }

function Confirmation({ group, state: s, before, again, setAgain }: ConfirmationProps) {
  const t = useT()
  const w = t.deadLetters.dialog
  const g = useGroup(group)
  const n = s.found.length
  const topics = [...new Set(s.found.map((d) => d.topic))].filter(Boolean)
  if (n === 0) return <p>{w.empty}</p>
  return (
    <>
      <p>{w.text(count(n), group)}</p>
      <dl className="facts">
        <dt>{w.from}</dt>
        <dd>
          {topics.slice(0, 5).map((x) => (
            <span key={x} style={{ marginRight: 8 }}>
              <TopicName name={x} />
            </span>
          ))}
          {topics.length > 5 && `+ ${topics.length - 5}`}
        </dd>
        <dt>{w.others}</dt>
        <dd>{w.othersUnaffected}</dd>
        <dt>{w.group}</dt>
        <dd className={g.data && !g.data.online ? 'warn' : ''}>
          {g.data ? (g.data.online ? w.online(consumerCount(g.data)) : w.offline) : t.unknown}
        </dd>
        <dt>{w.originals}</dt>
        <dd>{w.originalsKept}</dd>
      </dl>
      {s.more && <p className="warn">! {w.more(count(n))}</p>}
      {before > 0 && (
        <>
          <p className="warn" data-test="resent-before">
            ! {w.alreadyResent(count(before))}
          </p>
          <label className="checks">
            <input type="checkbox" checked={again} onChange={(e) => setAgain(e.target.checked)} data-test="again" />{' '}
            {w.resendAnyway(count(before))}
          </label>
        </>
      )}
    </>
  )
}

const tones: Record<string, string> = {
  resent: 'ok',
  already: 'warn',
  missing: 'none',
  refused: 'bad',
  unknown: 'bad',
  'not-tried': 'none',
}

function Outcomes({ outcomes, letters }: { outcomes: ResendResult[]; letters: ResendCandidate[] }) {
  const t = useT()
  const w = t.deadLetters.dialog
  const byOffset = new Map(letters.map((d) => [`${d.broker}/${d.offset}`, d]))
  // List failures first.
  const sorted = [...outcomes].sort((a, b) => Number(a.outcome === 'resent') - Number(b.outcome === 'resent'))
  return (
    <>
      <p role="status" data-test="outcomes">
        {tally(outcomes).map(({ outcome, n }, i) => (
          <span key={outcome}>
            {i > 0 && ' · '}
            <b className={tones[outcome]}>
              {count(n)} {w.outcomes[outcome] ?? outcome}
            </b>
          </span>
        ))}
      </p>
      <div className="scroll" tabIndex={0} role="group" aria-label={w.result}>
        <table className="plain-table">
          <thead>
            <tr>
              <th scope="col">{t.deadLetters.deadLetter}</th>
              <th scope="col">{w.result}</th>
              <th scope="col">{w.stored}</th>
              <th scope="col">{w.lifecycle}</th>
            </tr>
          </thead>
          <tbody>
            {sorted.slice(0, maxShown).map((o) => {
              const d = byOffset.get(`${o.broker}/${o.offset}`)
              const id = d ? d.uniqKey || d.originMessage : ''
              return (
                <tr key={`${o.broker}/${o.offset}`}>
                  <td className="mono" title={id}>
                    {d?.keys || d?.businessId?.value || (id ? truncateMiddle(id) : `${o.broker} : ${o.offset}`)}
                  </td>
                  <td>
                    <span className={tones[o.outcome]}>{w.outcomes[o.outcome] ?? o.outcome}</span>{' '}
                    {o.why && <span className="dim">{o.why}</span>}
                  </td>
                  <td className="nowrap">{o.at > 0 && <Time ms={o.at} precision="ms" />}</td>
                  <td>
                    {id && (
                      <AppLink to="/messages/$id" params={{ id }}>
                        {w.open}
                      </AppLink>
                    )}
                  </td>
                </tr>
              )
            })}
          </tbody>
        </table>
      </div>
      {outcomes.length > maxShown && <p className="dim">{w.shown(count(maxShown), count(outcomes.length))}</p>}
    </>
  )
}

function ResendCommands({ group, letters, again }: { group: string; letters: ResendCandidate[]; again: boolean }) {
  const broker = useOverview().data?.node.storeHost ?? '127.0.0.1:10911'
  const some = letters.slice(0, batchSize)
  const one = some.every((d) => d.broker === some[0].broker)
  const args = [
    'dlq',
    'resend',
    group,
    ...some.map((d) => String(d.offset)),
    '--broker-group',
    some[0].broker,
    ...(again ? ['--again'] : []),
  ]
  return (
    <CopyCommandButtons
      cli={one ? brokerCli(args, broker) : undefined}
      path={deadLettersPath(group, '/resend')}
      body={{ letters: some.map(({ broker: b, offset }) => ({ broker: b, offset })), again }}
    />
  )
}
