// The ledger's picture: what one consumer group did with a topic's messages, by the time at which they were stored.
import { useNavigate } from '@tanstack/react-router'
import { useState, type ReactNode } from 'react'
import { useLedger, type Ledger } from '../api/ledger'
import type { Pair } from '../api/reconciliation'
import type { Group, Topic } from '../api/types'
import { useZone } from '../app/prefs'
import { useTimeAxis } from '../app/time-axis'
import { useRange, useUrl, type UrlParams } from '../app/url'
import { AppLink, Time } from '../components/inline'
import { useT } from '../i18n'
import { compact, count } from '../lib/format'
import { bars, totals } from '../lib/ledger'
import { clock, date } from '../lib/time'

/** The rows of a reconciliation that list a stage's messages. The other stages can span several rows. */
const rowOf: Record<string, string> = {
  dead: 'dead',
  discarded: 'discarded',
  waiting: 'pending',
  'not-subscribed': 'pending',
}

export function TopicLedgerChart({ topic }: { topic: Topic }) {
  const reconcilable = !topic.system && !topic.name.startsWith('%') && topic.attributes?.['message.type'] !== 'LITE'
  const pairs = reconcilable ? topic.groups.map((group) => ({ topic: topic.name, group })) : []
  return <LedgerChart pairs={pairs} varies="group" />
}

/** Starts with the topic in which the group has its largest backlog. */
export function GroupLedgerChart({ group }: { group: Group }) {
  const queues = (group.queues ?? []).filter((q) => q.queueId >= 0 && !q.topic.startsWith('%'))
  const [worst] = useState(() => queues.toSorted((a, b) => b.lagMessages - a.lagMessages)[0]?.topic)
  const topics = [...new Set(queues.map((q) => q.topic))].sort((a, b) => Number(b === worst) - Number(a === worst))
  return <LedgerChart pairs={topics.map((topic) => ({ topic, group: group.name }))} varies="topic" />
}

function LedgerChart({ pairs, varies }: { pairs: Pair[]; varies: keyof Pair }) {
  const w = useT().ledger
  const [params, set] = useUrl()
  const { range } = useRange()
  const pair = pairs.find((p) => p[varies] === params.of) ?? pairs[0]
  if (!pair) return null
  const choice =
    pairs.length === 1 ? (
      <span className="dim">{pair[varies]}</span>
    ) : (
      <select
        className="input"
        aria-label={w[varies]}
        value={pair[varies]}
        onChange={(e) => set({ of: e.target.value })}
      >
        {pairs.map((p) => (
          <option key={p[varies]}>{p[varies]}</option>
        ))}
      </select>
    )
  return <Account key={JSON.stringify([pair, range])} pair={pair} choice={choice} countsBacklog={varies === 'group'} />
}

/** The stages of the backlog. A group's page states that itself, and more recently. */
const backlogStages = ['waiting', 'uncommitted']

type AccountProps = { pair: Pair; choice: ReactNode; countsBacklog: boolean }

function Account({ pair, choice, countsBacklog }: AccountProps): ReactNode {
  const w = useT().ledger
  const query = useLedger(pair, useRange().range)
  const s = query.error ? undefined : query.data
  const whyEmpty = ({ gaps }: Ledger): string => (gaps.length > 0 ? w.unknown(gaps[0].text) : w.none(pair.topic))
  return (
    <section className="ledger-chart" data-test="ledger-chart">
      <div className="sect-head chart">
        <h2 title={w.note}>{w.title}</h2>
        <span className="grow">
          {choice}{' '}
          {s && (
            <span className="dim">
              · {w.storedAfter} <Time ms={s.fromMicros / 1000} />
            </span>
          )}
        </span>
        {s &&
          totals(s).map((x) => (
            <AppLink key={x.stage} className="mark" to="/reconciliation" search={listing(s, x.stage)}>
              <i className={`swatch is-${x.stage}`} />
              {(countsBacklog || !backlogStages.includes(x.stage)) && (
                <b data-part={x.stage}>{count(x.messages)}</b>
              )}{' '}
              {w.stages[x.stage] ?? x.stage}
            </AppLink>
          ))}
      </div>
      {s?.stored ? (
        <Bars statement={s} />
      ) : (
        <p className="dim">{query.error ? `? ${query.error.message}` : s ? whyEmpty(s) : w.loading}</p>
      )}
    </section>
  )
}

/** Returns the parameters of the page that reconciles the messages at a stage. The times are in ms. */
function listing(s: Ledger, stage = '', from = s.fromMicros / 1000, to = s.toMicros / 1000): UrlParams {
  return {
    topic: s.topic,
    group: s.group,
    row: rowOf[stage],
    reason: undefined,
    last: undefined,
    from: `${from}`,
    to: `${to}`,
  }
}

/** The bars are only for the pointer. The legend leads to the same messages. */
function Bars({ statement: s }: { statement: Ledger }) {
  const w = useT().ledger
  const zone = useZone()
  const navigate = useNavigate()
  const all = bars(s)
  const { from, to } = useTimeAxis(useRange().range, all.length ? Math.min(...all.map((b) => b.from)) : undefined)
  const length = to - from
  const most = Math.max(1, ...all.map((b) => b.messages))
  const untimed = s.stored - all.reduce((n, b) => n + b.messages, 0)
  const time = (ms: number) =>
    (length > 86400e3 ? `${date(ms, zone).slice(5)} ` : '') + clock(ms, zone, length > 3600e3 ? 'min' : 's')
  const percent = (ms: number) => `${(100 * ms) / length}%`
  return (
    <>
      <div className="ledger-plot" aria-hidden="true" data-axis={`${from} ${to}`}>
        <span className="scale">{most < 100_000 ? count(most) : compact(most)}</span>
        <div className="stacks">
          {all.map((b) => (
            <div key={b.from} style={{ left: percent(b.from - from), width: percent(b.to - b.from) }}>
              {b.shares.map((x) => (
                <i
                  key={x.stage}
                  className={`is-${x.stage}`}
                  style={{ height: `${(100 * x.messages) / most}%` }}
                  title={`${time(b.from)} – ${time(b.to)}: ${count(x.messages)} ${w.stages[x.stage] ?? x.stage}`}
                  onClick={() =>
                    void navigate({ to: '/reconciliation', search: listing(s, x.stage, b.from, b.to) as never })
                  }
                />
              ))}
            </div>
          ))}
        </div>
        <div className="times">
          {[0, 1, 2, 3, 4].map((i) => (
            <span key={i}>{time(from + (i * length) / 4)}</span>
          ))}
        </div>
      </div>
      {(s.gaps.length > 0 || untimed > 0) && (
        <p className="since dim intext">
          ?{' '}
          <AppLink to="/reconciliation" search={listing(s)}>
            {untimed > 0 ? w.untimed(count(untimed)) : w.gaps}
          </AppLink>
        </p>
      )}
    </>
  )
}
