// /messages: search by topic, ID, key or trace, with streamed results and a histogram.
import { useNavigate } from '@tanstack/react-router'
import { useCallback, useEffect, useMemo, useState } from 'react'
import { path, type Params } from '../../api/client'
import type { ReplaySelection } from '../../api/replays'
import { now } from '../../app/live'
import { rangeParamsOf, useRange, useUrl, type UrlParams } from '../../app/url'
import { Histogram } from '../../charts/histogram'
import { useT } from '../../i18n'
import { openTab } from '../../lib/base-path'
import { histogramOf } from '../../lib/buckets'
import { cli } from '../../lib/cli'
import { collapseCopies, userTopic } from '../../lib/copies'
import { isSystemTopic } from '../../lib/ids'
import { resolve } from '../../lib/range'
import { CopyAs, PageActions } from '../../components/actions'
import { ToggleFilter } from '../../components/filters'
import { Tabs } from '../../components/panel'
import { SimilarKeys } from '../../components/similar-keys'
import { Age, AppLink } from '../../components/inline'
import { ReplayButton } from '../replays/dialog'
import { NoRows, Summary } from './status'
import { Filters, FilterInput, filterNames, type FilterName } from './filters'
import { Preview } from './preview'
import { keyOf, useSearchStream } from './stream'
import { MessageTable } from './table'

type Tab = 'topic' | 'id' | 'key' | 'trace'
const primaryFilters: Record<Tab, FilterName | undefined> = {
  topic: 'topic',
  id: undefined,
  key: 'key',
  trace: 'trace',
}

function queryOf(params: UrlParams, tab: Tab): Params | undefined {
  if (tab === 'id' && !params.id) return undefined
  if ((tab === 'key' || tab === 'trace') && !params[tab]) return undefined
  const q: Params = {}
  for (const f of filterNames) if (params[f]) q[f] = params[f]
  if (tab === 'id') q.id = params.id
  return q
}

/** Returns the replay selection that matches a search. */
function selectionOf(params: UrlParams, tab: Tab): ReplaySelection {
  const { topic, tag, key, field, trace, producerGroup, client, group, state, error } = params
  const id = tab === 'id' ? params.id : undefined
  return {
    by: 'stored',
    topic,
    id,
    tag,
    key,
    keyField: field,
    trace,
    producerGroup,
    client,
    deliveredTo: group,
    state,
    error,
  }
}

export function useOpenMessage() {
  const navigate = useNavigate()
  const [params] = useUrl()
  return (m: { id: string }, newTab: boolean) => {
    const rangeParams = rangeParamsOf(params)
    if (newTab) return openTab(`/messages/${encodeURIComponent(m.id)}`)
    void navigate({ to: '/messages/$id', params: { id: m.id } as never, search: rangeParams as never })
  }
}

export function MessagesPage() {
  const t = useT()
  const [params, set] = useUrl()
  const tab: Tab = params.tab === 'id' || params.tab === 'key' || params.tab === 'trace' ? params.tab : 'topic'
  const { range, setRange } = useRange()
  const query = queryOf(params, tab)
  const window = useCallback(() => resolve(range, now() + ('last' in range ? 2000 : 0)), [range])
  const { search, stop, older, refresh } = useSearchStream(query, window)
  const open = useOpenMessage()
  const mayBeRecent = (tab === 'key' || tab === 'trace') && 'last' in range
  const retrying =
    useRetryWhileEmpty(
      JSON.stringify(query),
      mayBeRecent && search.state === 'done' && search.messages.length === 0,
      refresh,
    ) &&
    mayBeRecent &&
    search.messages.length === 0
  const span = useMemo(() => ({ from: search.from * 1000, to: search.to * 1000 }), [search.from, search.to])
  const collapsed = useMemo(() => collapseCopies(search.messages), [search.messages])
  const all = params.system === '1' || !!params.topic || !!params.state || tab === 'id'
  const rows = useMemo(
    () => (all ? collapsed : collapsed.filter((m) => !isSystemTopic(userTopic(m)))),
    [collapsed, all],
  )
  const hidden = collapsed.length - rows.length
  const shown = useMemo(() => histogramOf(span, search.done, rows), [span, search.done, rows])
  const selected = rows.find((m) => m.id === params.sel)
  const tabs = [
    { id: 'topic', label: t.messages.tabs.topic },
    { id: 'id', label: t.messages.tabs.id },
    { id: 'key', label: t.messages.tabs.key },
    { id: 'trace', label: t.messages.tabs.trace },
  ]
  const followed = (tab === 'key' || tab === 'trace') && params[tab]
  const timeline = followed && (
    <AppLink to={`/${tab}s/$${tab}`} params={{ [tab]: followed }} search={{ field: params.field }} className="act">
      {t.keyTimeline.open}
    </AppLink>
  )
  const bodies = params.topic && (
    <AppLink to="/topics/$topic/search" params={{ topic: params.topic }} className="act">
      {t.bodies.title}
    </AppLink>
  )
  return (
    <>
      <div className="head">
        <h1>{t.messages.title}</h1>
        <PageActions
          before={
            <button type="button" className="act quiet" onClick={refresh}>
              {search.at > 0 && (
                <>
                  <Age ms={search.at} /> ·
                </>
              )}{' '}
              {t.refresh} <kbd>r</kbd>
            </button>
          }
          primary={timeline || bodies}
        >
          {timeline && bodies}
          {rows.length > 0 && params.state !== 'retried-after-error' && (
            <ReplayButton selection={selectionOf(params, tab)} />
          )}
          <CopyButtons query={query} window={window} />
        </PageActions>
      </div>
      <Tabs
        tabs={tabs}
        value={tab}
        label={t.messages.title}
        onChange={(id) => set({ tab: id === 'topic' ? undefined : id, sel: undefined }, false)}
      />
      <div className="strip" style={{ paddingTop: 10 }}>
        <PrimaryInput tab={tab} />
        <Filters primary={primaryFilters[tab]} />
        {tab !== 'id' && !params.topic && <ToggleFilter name="system" label={t.topics.system} />}
      </div>
      {!query ? (
        <div className="answer dim">{tab === 'topic' ? '' : t.messages.prompts[tab]}</div>
      ) : (
        <>
          {tab !== 'id' && search.from > 0 && (
            <Histogram bars={shown} dim={!search.fresh} onRange={(from, to) => setRange({ from, to })} />
          )}
          <Summary search={search} stop={stop} retrying={retrying} shown={rows.length} hidden={hidden} />
          {tab === 'key' && params.key && search.state === 'done' && rows.length === 0 && (
            <div className="pad">
              <SimilarKeys text={params.key} />
            </div>
          )}
          <div className="split" aria-busy={!search.fresh} style={{ opacity: search.fresh ? 1 : 0.55 }}>
            <div className="grow fill">
              <MessageTable
                rows={rows}
                search={search}
                withTopic
                name="messages"
                label={t.messages.title}
                onEndReached={older}
                open={open}
                onSelect={(m) => set({ sel: m.id })}
                selected={selected && keyOf(selected)}
                empty={<NoRows search={search} refresh={refresh} retrying={retrying} />}
                footer={
                  search.done?.next && (
                    <button type="button" className="act quiet" onClick={older} disabled={search.state === 'older'}>
                      {search.state === 'older' ? t.messages.loadingOlder : t.messages.older}
                    </button>
                  )
                }
              />
            </div>
            {selected && <Preview message={selected} close={() => set({ sel: undefined })} />}
          </div>
        </>
      )}
    </>
  )
}

const maxRetries = 7

/**
 * Retries an empty search for a few seconds, because a message that was just sent may not be in the
 * trail yet.
 */
function useRetryWhileEmpty(key: string, empty: boolean, refresh: () => void): boolean {
  const [retries, setRetries] = useState({ key, n: 0 })
  const n = retries.key === key ? retries.n : 0
  const more = n < maxRetries
  useEffect(() => {
    if (!empty || !more) return
    const id = setTimeout(() => (setRetries({ key, n: n + 1 }), refresh()), 800)
    return () => clearTimeout(id)
  }, [empty, more, key, n, refresh])
  return more
}

function PrimaryInput({ tab }: { tab: Tab }) {
  const t = useT()
  const [params, set] = useUrl()
  const open = useOpenMessage()
  if (tab === 'id')
    return (
      <FilterInput
        key="id"
        name="id"
        initial={params.id ?? ''}
        width={380}
        autoFocus={!params.id}
        placeholder={t.messages.placeholders.id}
        onCommit={(v) => v && v !== params.id && open({ id: v }, false)}
      />
    )
  return (
    <FilterInput
      key={tab}
      name={tab}
      initial={params[tab] ?? ''}
      width={tab === 'trace' ? 320 : 260}
      autoFocus={tab !== 'topic' && !params[tab]}
      placeholder={tab === 'topic' ? `${t.messages.topic}: ${t.messages.anyTopic}` : t.messages.placeholders[tab]}
      onCommit={(v) => v !== (params[tab] ?? '') && set({ [tab]: v || undefined, sel: undefined }, false)}
    />
  )
}

function CopyButtons({ query, window }: { query: Params | undefined; window: () => { from: number; to: number } }) {
  const micros = () => {
    const { from, to } = window()
    return { from: String(Math.round(from * 1000)), to: String(Math.round(to * 1000)) }
  }
  const flags = () => {
    const { from, to } = window()
    return { from: new Date(from).toISOString(), to: new Date(to).toISOString() }
  }
  const strings = Object.fromEntries(
    Object.entries(query ?? {}).map(([k, v]) => [k.replace(/[A-Z]/g, (c) => '-' + c.toLowerCase()), String(v)]),
  )
  return (
    <CopyAs
      curl={() => path('/messages', { ...query, ...micros() })}
      cli={query?.state ? undefined : () => cli(['message', 'search'], { ...strings, ...flags() }, location.origin)}
    />
  )
}
