// /topics/$topic: a topic's queues, rates, latest messages and consumer groups.
import { useParams } from '@tanstack/react-router'
import { useCallback, useMemo, useState } from 'react'
import { path } from '../api/client'
import { useGroups, useTopic } from '../api/queries'
import type { Topic } from '../api/types'
import { now, useNow } from '../app/live'
import { copy } from '../app/say'
import { useNames } from '../app/search'
import { useRateSeries } from '../app/rates'
import { useRange, useUrl } from '../app/url'
import { LineChart } from '../charts/line'
import { useT } from '../i18n'
import { apiCall } from '../lib/cli'
import { fold } from '../lib/copies'
import { alike, near } from '../lib/ids'
import { count, hue, rate } from '../lib/format'
import { membersOf } from '../lib/members'
import { resolve, stepFor } from '../lib/range'
import { ApiError } from '../api/client'
import { Answer, Loaded } from '../parts/answer'
import { Act } from '../parts/dialog'
import { Tabs } from '../parts/panel'
import { Age, Freshness, Go, GroupName, Swatch, TopicName } from '../parts/small'
import { Findings } from '../parts/findings'
import { Table } from '../parts/table'
import { NoRows, Summary } from './messages/answer'
import { useMessageColumns } from './messages/columns'
import { useOpenMessage } from './messages/page'
import { Preview } from './messages/preview'
import { keyOf, useSearchStream } from './messages/stream'
import { GroupState } from './overview/lists'
import { Lites } from './topic/lites'
import { SendDialog } from './topic/send'
import { LiteTail, Tail } from './topic/tail'
import { permission } from './topics'

export function TopicPage() {
  const { topic } = useParams({ strict: false }) as { topic: string }
  const t = useT()
  const query = useTopic(topic)
  const meant = near(topic, useNames(query.error !== null).topics)
  if (query.error instanceof ApiError && query.error.problem.status === 404 && !query.data) {
    return (
      <Answer tone="none" title={t.topics.unknown(topic)} acts={<Go to="/topics" className="act">{t.pages.topics}</Go>}>
        <p>{t.topics.unknownNext}</p>
        {meant.length > 0 && <p>{t.topics.maybe} {meant.map((name) => <span key={name} style={{ marginRight: 10 }}><TopicName name={name} /></span>)}</p>}
      </Answer>
    )
  }
  return <Loaded query={query}>{(data) => <Known topic={data} updatedAt={query.dataUpdatedAt} />}</Loaded>
}

/**
 * Apache RocketMQ attributes that Contrail ignores, each with the value that matches Contrail's
 * behavior.
 */
const harmless: Record<string, string> = { 'cleanup.policy': 'DELETE', 'queue.type': 'SimpleCQ', 'reserve.time': '-1' }

const tabIds = ['overview', 'messages', 'live', 'groups'] as const

function Known({ topic, updatedAt }: { topic: Topic; updatedAt: number }) {
  const t = useT()
  const [params, set] = useUrl()
  const lite = topic.attributes?.['message.type'] === 'LITE'
  const ignored = Object.entries(topic.attributes ?? {}).filter(([name, value]) => name in harmless && value !== harmless[name]).map((a) => a.join('='))
  const tab = tabIds.find((x) => x === params.tab) ?? 'overview'
  const [sending, setSending] = useState(false)
  const counts: Record<string, string | undefined> = { overview: count(lite ? (topic.liteTopics ?? 0) : (topic.queues?.length ?? 0)), groups: count(topic.groups.length) }
  return (
    <>
      <div className="head">
        <h1><Swatch name={topic.name} /> {topic.name}</h1>
        <span className="say">
          {lite ? t.topics.lites.one(count(topic.messages), count(topic.liteTopics ?? 0)) : t.topics.one(count(topic.messages), topic.queues?.length ?? 0)} · {permission(topic.perm, t)} · <span className={topic.groups.length || topic.system ? '' : 'warn'}>{t.topics.readBy(topic.groups.length)}</span>
          {topic.attributes?.['message.type'] && <> · {topic.attributes['message.type']}</>}
          {topic.priorities && <> · {t.topics.priorities[topic.priorities]}</>} {topic.order && <span className="tag">{t.topics.ordered}</span>}
          {ignored.length > 0 && <> · <span className="warn">{t.topics.ignored(ignored.join(', '))}</span></>}
        </span>
        <span className="acts">
          <Freshness at={updatedAt} />
          <Go to="/messages" className="act" search={{ topic: topic.name }}>{t.topics.searchHere}</Go>
          {!topic.system && <Act test="send" onClick={() => setSending(true)}>{t.topics.send.open}</Act>}
          <button type="button" className="act quiet" onClick={() => void copy(apiCall(path(`/topics/${encodeURIComponent(topic.name)}`), location.origin), t.life.apiNote)}>{t.asApi}</button>
        </span>
      </div>
      <Findings topic={topic.name} />
      {topic.groups.length === 0 && !topic.system && <Twin name={topic.name} />}
      <TopicRates topic={topic.name} />
      <Tabs tabs={tabIds.map((id) => ({ id, label: lite && id === 'overview' ? t.topics.lites.title : t.topics.tabs[id], count: counts[id] }))} value={tab} label={t.topics.title} onChange={(id) => set({ tab: id === 'overview' ? undefined : id, sel: undefined, sort: undefined })} />
      {tab === 'overview' && (lite ? <Lites topic={topic} /> : <Queues topic={topic} />)}
      {tab === 'messages' && <Newest topic={topic.name} />}
      {tab === 'live' && (lite ? <LiteTail topic={topic} /> : <Tail key={topic.name} topic={topic.name} />)}
      {tab === 'groups' && <Readers topic={topic} />}
      {sending && <SendDialog topic={topic} lite={lite} close={() => setSending(false)} />}
    </>
  )
}

/** Warns about similarly named topics. A topic without consumers may be the result of a typo. */
function Twin({ name }: { name: string }) {
  const t = useT()
  const others = alike(name, useNames(true).topics)
  if (others.length === 0) return null
  return <p className="pad warn" data-test="twin">! {t.topics.twin} {others.map((other) => <span key={other} style={{ marginRight: 10 }}><TopicName name={other} /></span>)}</p>
}

function TopicRates({ topic }: { topic: string }) {
  const t = useT()
  const at = useNow(5000)
  const { range, setRange } = useRange()
  const { from, to } = resolve(range, at)
  const step = stepFor(to - from, 240)
  const { series, query } = useRateSeries({ from, to, step, topic })
  const lines = useMemo(() => [{ id: 'store', label: t.topics.stored, color: `--h${hue(topic)}`, fill: true }, { id: 'deliver', label: t.overview.deliver, color: '--work' }], [t, topic])
  return (
    <div className="grid2 one">
      <LineChart title={t.topics.rateTitle} x={series.x} lines={lines} values={series.lines} from={from} to={to} format={rate} height={110} onRange={(a, b) => setRange({ from: a, to: b })} missing={query.error ? t.trail.down : undefined} />
    </div>
  )
}

function Queues({ topic }: { topic: Topic }) {
  const t = useT()
  const queues = topic.queues ?? []
  const most = Math.max(1, ...queues.map((q) => q.max - q.min))
  const several = new Set(queues.map((q) => q.broker)).size > 1
  return (
    <div className="scroll-x" tabIndex={0} role="group" aria-label={t.topics.tabs.overview}>
      <table className="plain-table tight">
        <thead>
          <tr>
            {several && <th scope="col">{t.topics.broker}</th>}
            <th scope="col" className="num">{topic.priorities ? t.topics.queuePriority : t.topics.queue}</th><th scope="col" className="num">{t.topics.min}</th><th scope="col" className="num">{t.topics.max}</th><th scope="col" className="num">{t.topics.kept}</th>
            <th scope="col">{t.topics.share}</th><th scope="col" className="num">{t.topics.last}</th>
          </tr>
        </thead>
        <tbody>
          {queues.map((q) => (
            <tr key={`${q.broker}/${q.id}`}>
              {several && <td>{q.broker}</td>}
              <td className="num">{q.id}</td><td className="num">{count(q.min)}</td><td className="num">{count(q.max)}</td><td className="num">{count(q.max - q.min)}</td>
              <td><div className="meter" title={`${((100 * (q.max - q.min)) / Math.max(1, topic.messages)).toFixed(1)}%`}><i style={{ width: `${(100 * (q.max - q.min)) / most}%` }} /></div></td>
              <td className="num"><Age ms={q.lastStoredAt} /></td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

function Newest({ topic }: { topic: string }) {
  const t = useT()
  const { range } = useRange()
  const [params, set] = useUrl()
  const window = useCallback(() => resolve(range, now() + ('last' in range ? 2000 : 0)), [range])
  const query = useMemo(() => ({ topic }), [topic])
  const { found, stop, older, again } = useSearchStream(query, window)
  const columns = useMessageColumns(false)
  const open = useOpenMessage()
  const rows = useMemo(() => fold(found.messages), [found.messages])
  const picked = rows.find((m) => m.id === params.sel)
  return (
    <>
      <div style={{ height: 8 }} />
      <Summary found={found} stop={stop} yet={false} shown={rows.length} />
      <div className="split">
        <div className="grow fill">
          <Table rows={rows} columns={columns} rowKey={keyOf} label={t.topics.tabs.messages} name={`messages-${topic}`} end={older} open={open} pick={(m) => set({ sel: m.id })} picked={picked && keyOf(picked)} empty={<NoRows found={found} again={again} yet={false} />} />
        </div>
        {picked && <Preview message={picked} close={() => set({ sel: undefined })} />}
      </div>
    </>
  )
}

function Readers({ topic }: { topic: Topic }) {
  const t = useT()
  const groups = useGroups().data?.groups.filter((g) => topic.groups.includes(g.name)) ?? []
  if (topic.groups.length === 0) return <Answer tone="none" title={t.topics.readBy(0)} />
  return (
    <table className="plain-table">
      <thead><tr><th scope="col">{t.groups.name}</th><th scope="col">{t.groups.state}</th><th scope="col" className="num">{t.groups.members}</th><th scope="col" className="num">{t.groups.lag}</th><th scope="col">{t.groups.expression}</th></tr></thead>
      <tbody>
        {groups.map((g) => (
          <tr key={g.name}>
            <td><GroupName name={g.name} /></td><td><GroupState group={g} /></td><td className="num">{membersOf(g)}</td><td className="num">{count(g.lagMessages)}</td>
            <td className="mono">{g.subscriptions.filter((s) => s.topic === topic.name).map((s) => s.expression).join('   ')}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
