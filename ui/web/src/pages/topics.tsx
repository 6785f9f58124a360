// /topics: all topics. Those without consumers are highlighted.
import { useNavigate } from '@tanstack/react-router'
import { useMemo } from 'react'
import type { Topic } from '../api/types'
import { rangeParamsOf, useUrl } from '../app/url'
import { Sparkline } from '../charts/sparkline'
import { useT, type Dictionary } from '../i18n'
import { openTab } from '../lib/base-path'
import { isUnconsumed } from '../lib/backlog'
import { bytes, count, hue, rate } from '../lib/format'
import { samplesOf, trendOf } from '../lib/counters'
import { isLong, nameClass } from '../lib/names'
import { Loaded, StatusMessage } from '../components/states'
import type { Column } from '../components/column'
import { ChoiceFilter, TeamFilter, TextFilter, ToggleFilter } from '../components/filters'
import { Age, AppLink, GroupName, Swatch } from '../components/inline'
import { Table } from '../components/table'
import { ListActions, useSelection } from './manage/list'
import { sortable, usePagedList } from './manage/paged'

export function permission(perm: number, t: Dictionary): string {
  const words = [perm & 4 ? t.topics.read : '', perm & 2 ? t.topics.write : '', perm & 1 ? t.topics.inherit : '']
  return words.filter(Boolean).join(' + ') || t.none
}

const sortColumns = sortable('name team description rate messages total bytes queues groups last perm type')

function useColumns(): Column<Topic>[] {
  const t = useT()
  return useMemo(() => {
    const c = t.topics
    return [
      {
        id: 'name',
        label: c.name,
        width: 200,
        grow: 3.5,
        value: (r) => r.name,
        name: (r) => r.name,
        render: (r) => (
          <span className={nameClass(r.name)} title={r.name}>
            <Swatch name={r.name} /> {r.name} {r.order && <span className="tag">{c.ordered}</span>}
          </span>
        ),
      },
      {
        id: 'rate',
        label: c.rate,
        width: 96,
        right: true,
        value: (r) => r.perSecond ?? -1,
        render: (r) => <Rate value={r.perSecond} />,
      },
      {
        id: 'trend',
        label: c.trend,
        width: 124,
        unsortable: true,
        value: (r) =>
          trendOf(samplesOf('topic', r.name))
            .map((v) => v.toFixed(1))
            .join(' '),
        render: (r) => <Sparkline values={trendOf(samplesOf('topic', r.name))} color={`var(--h${hue(r.name)})`} />,
      },
      {
        id: 'messages',
        label: c.messages,
        width: 120,
        right: true,
        value: (r) => r.messages,
        render: (r) => count(r.messages),
      },
      {
        id: 'total',
        label: c.total,
        width: 120,
        right: true,
        value: (r) => r.messagesInTotal,
        render: (r) => count(r.messagesInTotal),
      },
      {
        id: 'bytes',
        label: c.bytes,
        width: 90,
        right: true,
        hidden: true,
        value: (r) => r.bytesInTotal,
        render: (r) => <span title={`${count(r.bytesInTotal)} B`}>{bytes(r.bytesInTotal)}</span>,
      },
      {
        id: 'queues',
        label: c.queues,
        width: 76,
        right: true,
        value: (r) => r.writeQueues,
        render: (r) => (r.readQueues === r.writeQueues ? r.writeQueues : `${r.readQueues} / ${r.writeQueues}`),
      },
      {
        id: 'groups',
        label: c.groups,
        width: 130,
        grow: 1.4,
        value: (r) => r.groups.join(' '),
        render: (r) => <GroupLinks topic={r} />,
      },
      {
        id: 'last',
        label: c.last,
        width: 130,
        right: true,
        value: (r) => r.lastStoredAt,
        render: (r) => <Age ms={r.lastStoredAt} />,
      },
      { id: 'perm', label: c.perm, width: 110, hidden: true, value: (r) => permission(r.perm, t) },
      { id: 'type', label: c.type, width: 110, hidden: true, value: (r) => r.attributes?.['message.type'] ?? '' },
    ]
  }, [t])
}

export function Rate({ value }: { value?: number | null }) {
  return typeof value !== 'number' ? (
    <span className="dim">–</span>
  ) : (
    <span className={value ? '' : 'dim'}>{rate(value)}</span>
  )
}

function GroupLinks({ topic }: { topic: Topic }) {
  const t = useT()
  if (topic.groups.length === 0)
    return isUnconsumed(topic) ? (
      <span className="tag warn">! {t.topics.noConsumers}</span>
    ) : (
      <span className="dim">{topic.hiddenGroups ? t.teams.hiddenGroups : '–'}</span>
    )
  const hint = topic.groups.slice(0, 20).join('\n')
  if (topic.groups.some(isLong))
    return (
      <AppLink to="/topics/$topic" params={{ topic: topic.name }} search={{ tab: 'groups' }} title={hint}>
        {t.lists.groups.summary(count(topic.groups.length), [])}
      </AppLink>
    )
  return (
    <span className="cut" title={hint}>
      {topic.groups.map((g, i) => (
        <span key={g}>
          {i > 0 && ', '}
          <GroupName name={g} />
        </span>
      ))}
    </span>
  )
}

export function TopicsPage() {
  const t = useT()
  const navigate = useNavigate()
  const [params] = useUrl()
  const state = params.state === 'unread' ? params.state : undefined
  const showsAll = params.system === '1'
  const seeksGroupTopic = /%|^(retry|dlq)$/i.test(params.q ?? '')
  const filter = { state, system: showsAll ? 1 : 0, groupTopics: showsAll || seeksGroupTopic ? 1 : 0 }
  const list = usePagedList('topic', { filter, sort: 'total.desc', columns: sortColumns })
  const { data } = list.query
  const selection = useSelection(list, useColumns())
  const open = (r: Topic, newTab: boolean) =>
    newTab
      ? openTab(`/topics/${encodeURIComponent(r.name)}`)
      : void navigate({
          to: '/topics/$topic',
          params: { topic: r.name } as never,
          search: rangeParamsOf(params) as never,
        })
  const states = [
    { id: 'all', label: t.topics.all },
    { id: 'unread', label: data ? `${t.topics.noConsumers} ${count(data.states.unread ?? 0)}` : t.topics.noConsumers },
  ]
  return (
    <>
      <div className="head">
        <h1>{t.topics.title}</h1>
        {data && <span className="say">{t.topics.summary(count(data.total), count(data.messages))}</span>}
        <ListActions kind="topic" selection={selection} />
      </div>
      <div className="strip">
        <TextFilter label={t.topics.title} />
        <TeamFilter />
        <ChoiceFilter name="state" label={t.topics.groups} defaultValue="all" options={states} />
        <ToggleFilter name="system" label={t.topics.system} />
      </div>
      <Loaded query={list.query}>
        {({ total }) => (
          <Table
            {...list.table}
            columns={selection.columns}
            onToggle={selection.toggle}
            rowKey={(r) => r.name}
            label={t.topics.title}
            name="topics"
            open={open}
            empty={
              <StatusMessage
                title={
                  total === 0
                    ? params.team
                      ? t.lists.noneOfTeam(params.team)
                      : t.topics.empty
                    : state && !params.q
                      ? t.overview.unconsumedNone
                      : t.topics.noneMatch(params.q ?? '')
                }
              />
            }
          />
        )}
      </Loaded>
    </>
  )
}
