// /dlq: the groups that have dead letters.
import { useNavigate } from '@tanstack/react-router'
import { useMemo } from 'react'
import type { Topic } from '../../api/types'
import { rangeParamsOf, useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { nameClass } from '../../lib/names'
import { Loaded, StatusMessage } from '../../components/states'
import type { Column } from '../../components/column'
import { TeamFilter, TextFilter } from '../../components/filters'
import { Age, AppLink } from '../../components/inline'
import { Table } from '../../components/table'
import { usePagedList } from '../manage/paged'

const prefix = '%DLQ%'
const groupOf = (t: Topic) => t.name.slice(prefix.length)
const options = {
  filter: { deadLetters: 1, right: 'read' },
  sort: 'letters.desc',
  columns: { group: 'name', team: 'team', letters: 'messages', last: 'last' },
}

export function DeadLettersPage() {
  const t = useT()
  const { query, table } = usePagedList('topic', options)
  const navigate = useNavigate()
  const [params] = useUrl()
  const columns = useMemo<Column<Topic>[]>(
    () => [
      {
        id: 'group',
        label: t.deadLetters.group,
        width: 260,
        grow: 2,
        value: groupOf,
        render: (r) => (
          <AppLink to="/dlq/$group" params={{ group: groupOf(r) }} className={nameClass(groupOf(r))}>
            {groupOf(r)}
          </AppLink>
        ),
      },
      { id: 'team', label: t.teams.team, width: 140, value: (r) => r.team ?? '' },
      {
        id: 'letters',
        label: t.deadLetters.deadLetters,
        width: 140,
        right: true,
        value: (r) => r.messages,
        render: (r) => count(r.messages),
      },
      {
        id: 'last',
        label: t.deadLetters.last,
        width: 140,
        right: true,
        value: (r) => r.lastStoredAt,
        render: (r) => (r.lastStoredAt ? <Age ms={r.lastStoredAt} /> : ''),
      },
    ],
    [t],
  )
  const { total = 0, messages = 0 } = query.data ?? {}
  const open = (r: Topic) =>
    void navigate({ to: '/dlq/$group', params: { group: groupOf(r) } as never, search: rangeParamsOf(params) as never })
  return (
    <>
      <div className="head">
        <h1>{t.deadLetters.title}</h1>
        {total > 0 && <span className="say">{t.deadLetters.summary(count(messages), count(total))}</span>}
      </div>
      <div className="strip">
        <TextFilter label={t.deadLetters.group} />
        <TeamFilter />
        <span className="grow" />
        <span className="dim" style={{ fontSize: 13 }}>
          {t.deadLetters.retention}
        </span>
      </div>
      <Loaded query={query}>
        {() => (
          <div className="grow fill">
            <Table
              {...table}
              columns={columns}
              rowKey={(r) => r.name}
              label={t.deadLetters.title}
              name="dead-letters"
              open={open}
              empty={
                total > 0 ? (
                  <StatusMessage title={t.groups.noneMatch(params.q ?? '')} />
                ) : params.team ? (
                  <StatusMessage title={t.lists.noneOfTeam(params.team)} />
                ) : (
                  <StatusMessage tone="ok" title={t.deadLetters.empty}>
                    <p>{t.deadLetters.emptyText}</p>
                  </StatusMessage>
                )
              }
            />
          </div>
        )}
      </Loaded>
    </>
  )
}
