// /transactions: open and discarded transactions, with manual commit and rollback.
import { useMemo, useState } from 'react'
import { useTransactions, type Decision } from '../../api/actions'
import { path } from '../../api/client'
import type { Transaction } from '../../api/types'
import { useNow } from '../../app/live'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { useIsTeamUser } from '../../app/rights'
import { onMessagesOf } from '../../lib/rights'
import { age, bytes, count, duration, truncateMiddle } from '../../lib/format'
import { CopyAs, PageActions } from '../../components/actions'
import { Fact, Loaded, StatusMessage } from '../../components/states'
import type { Column } from '../../components/column'
import { ActionButton } from '../../components/dialog'
import { Panel, Tabs } from '../../components/panel'
import { AppLink, CopyButton, Swatch, Time, TimeAge, TopicName } from '../../components/inline'
import { Table } from '../../components/table'
import { Keys } from '../../components/keys'
import { FilterInput } from '../messages/filters'
import { useOpenMessage } from '../messages/page'
import { DecideDialog } from './decide'

const halfKey = (h: Transaction) => `${h.broker}/${h.halfOffset}`
const pageLimit = 500

type Filter = Parameters<typeof useTransactions>[0]

export function TransactionsPage() {
  const t = useT()
  const w = t.transactions
  const [params, set] = useUrl()
  const tab = params.tab === 'parked' ? 'parked' : 'open'
  const tabs = (['open', 'parked'] as const).map((id) => ({ id, label: w.tabs[id] }))
  const filter: Filter = {
    producerGroup: params.producerGroup,
    topic: params.topic,
    key: params.key,
    discarded: tab === 'parked' ? '1' : undefined,
  }
  return (
    <>
      <div className="head">
        <h1>{w.title}</h1>
        {tab === 'open' && <StatusLine />}
        <PageActions>
          <CopyAs curl={() => path('/transactions', filter)} />
        </PageActions>
      </div>
      <Tabs
        tabs={tabs}
        value={tab}
        label={w.title}
        onChange={(id) => set({ tab: id === 'open' ? undefined : id, sel: undefined }, false)}
      />
      <div className="strip" style={{ paddingTop: 10 }}>
        <FilterInput
          name="producerGroup"
          initial={params.producerGroup ?? ''}
          width={200}
          autoFocus={false}
          placeholder={w.groupFilter}
          onCommit={(v) =>
            v !== (params.producerGroup ?? '') && set({ producerGroup: v || undefined, sel: undefined }, false)
          }
        />
        <FilterInput
          name="topic"
          initial={params.topic ?? ''}
          width={200}
          autoFocus={false}
          placeholder={w.topic}
          onCommit={(v) => v !== (params.topic ?? '') && set({ topic: v || undefined, sel: undefined }, false)}
        />
        <FilterInput
          name="key"
          initial={params.key ?? ''}
          width={220}
          autoFocus={false}
          placeholder={t.messages.placeholders.key}
          onCommit={(v) => v !== (params.key ?? '') && set({ key: v || undefined, sel: undefined }, false)}
        />
        <span className="grow" />
        <span className="dim" style={{ fontSize: 13 }}>
          {tab === 'open' ? t.deadLetters.browsing : w.discardedText}
        </span>
      </div>
      <Transactions key={tab} filter={filter} />
    </>
  )
}

function StatusLine() {
  const t = useT()
  const list = useTransactions({}).data
  const teamUser = useIsTeamUser()
  if (!list) return null
  if (teamUser)
    return (
      <span className="say" data-test="state">
        {t.transactions.summary(count(list.open))}{' '}
        {list.incomplete && <span className="warn">? {t.teams.incomplete}</span>}
      </span>
    )
  return (
    <span className="say" data-test="state">
      {t.transactions.summary(count(list.open))}{' '}
      <span className="dim">
        · {t.transactions.total}:{' '}
        {t.transactions.counts(
          count(list.committedTotal),
          count(list.rolledBackTotal),
          count(list.givenUpTotal),
          count(list.checksTotal),
        )}
      </span>
    </span>
  )
}

const oldAfterMillis = 60e3

const checkColumns = ['checks', 'next']

function useColumns(discarded: boolean): Column<Transaction>[] {
  const t = useT()
  const at = Math.floor(useNow() / 1000) * 1000
  return useMemo(() => {
    const w = t.transactions
    const c = t.messages.columns
    const all: Column<Transaction>[] = [
      {
        id: 'age',
        label: discarded ? w.discardedFor : w.age,
        width: 120,
        right: true,
        unsortable: true,
        value: (h) => at - h.storedAt,
        render: (h) => (
          <span className={at - h.storedAt > oldAfterMillis ? 'warn' : ''}>{age(Math.max(0, at - h.storedAt))}</span>
        ),
      },
      {
        id: 'stored',
        label: discarded ? w.discardedAt : w.stored,
        width: 176,
        unsortable: true,
        value: (h) => h.storedAt,
        render: (h) => <Time ms={h.storedAt} precision="ms" />,
      },
      { id: 'group', label: w.group, width: 150, grow: 1, unsortable: true, value: (h) => h.producerGroup },
      {
        id: 'topic',
        label: w.topic,
        width: 130,
        grow: 1,
        unsortable: true,
        value: (h) => h.topic,
        name: (h) => h.topic,
        render: (h) => (
          <span className="cut">
            <Swatch name={h.topic} /> <TopicName name={h.topic} />
          </span>
        ),
      },
      {
        id: 'keys',
        label: c.keys,
        width: 120,
        grow: 1,
        unsortable: true,
        value: (h) => h.keys ?? '',
        render: (h) => <Keys keys={h.keys?.split(' ') ?? []} />,
      },
      { id: 'checks', label: w.checks, width: 110, right: true, unsortable: true, value: (h) => h.checks },
      {
        id: 'next',
        label: w.nextCheck,
        width: 150,
        right: true,
        unsortable: true,
        value: (h) => h.nextCheckAt,
        render: (h) => <NextCheck half={h} at={at} />,
      },
      {
        id: 'place',
        label: w.position,
        width: 140,
        right: true,
        unsortable: true,
        hidden: true,
        value: halfKey,
        render: (h) => (
          <>
            {h.broker} : {count(h.halfOffset)}
          </>
        ),
      },
      {
        id: 'id',
        label: c.id,
        width: 132,
        unsortable: true,
        value: (h) => h.uniqKey,
        render: (h) => (
          <span className="mono" title={h.uniqKey}>
            {truncateMiddle(h.uniqKey)}
          </span>
        ),
      },
    ]
    return all.filter((column) => !discarded || !checkColumns.includes(column.id))
  }, [t, at, discarded])
}

function NextCheck({ half: h, at }: { half: Transaction; at: number }) {
  const t = useT()
  const when =
    h.nextCheckAt > at ? t.inFuture(duration(Math.ceil((h.nextCheckAt - at) / 1000) * 1e6)) : t.transactions.due
  return h.givenUpThen ? <span className="warn">{t.transactions.discardAt(when)}</span> : <span>{when}</span>
}

function Transactions({ filter }: { filter: Filter }) {
  const t = useT()
  const w = t.transactions
  const [params, set] = useUrl()
  const query = useTransactions(filter)
  // The dialog state lives here because the row disappears once it is resolved.
  const [deciding, setDeciding] = useState<{ half: Transaction; outcome: Decision } | undefined>()
  const discarded = !!filter.discarded
  const columns = useColumns(discarded)
  const openMessage = useOpenMessage()
  const rows = query.data?.halves ?? []
  const selected = rows.find((h) => halfKey(h) === params.sel)
  const narrowed = !!(filter.producerGroup || filter.topic || filter.key)
  const none = discarded ? w.noneDiscarded : w
  return (
    <Loaded query={query}>
      {() => (
        <div className="split">
          <div className="grow fill">
            <Table
              rows={rows}
              columns={columns}
              rowKey={halfKey}
              name={discarded ? 'transactions-discarded' : 'transactions'}
              label={w.title}
              open={(h, tab) => openMessage({ id: h.uniqKey }, tab)}
              onSelect={(h) => set({ sel: halfKey(h) })}
              selected={selected && halfKey(selected)}
              updatedAt={query.dataUpdatedAt}
              footer={rows.length >= pageLimit && <span>{w.shown(count(rows.length))}</span>}
              empty={
                <StatusMessage tone={narrowed ? undefined : 'ok'} title={narrowed ? none.noneMatch : none.empty}>
                  <p>{narrowed ? t.deadLetters.noneMatchText : none.emptyText}</p>
                </StatusMessage>
              }
            />
          </div>
          {selected && (
            <TransactionPanel
              half={selected}
              decide={(outcome) => setDeciding({ half: selected, outcome })}
              close={() => set({ sel: undefined })}
            />
          )}
          {deciding && <DecideDialog {...deciding} close={() => setDeciding(undefined)} />}
        </div>
      )}
    </Loaded>
  )
}

function TransactionPanel({
  half: h,
  decide,
  close,
}: {
  half: Transaction
  decide: (outcome: Decision) => void
  close: () => void
}) {
  const t = useT()
  const w = t.transactions
  const at = useNow()
  return (
    <Panel
      title={w.half}
      close={close}
      actions={
        <AppLink to="/messages/$id" params={{ id: h.uniqKey }} className="act">
          {t.messages.viewLifecycle} <kbd>Enter</kbd>
        </AppLink>
      }
    >
      <dl className="facts">
        <Fact
          name={t.messages.columns.id}
          value={
            <>
              <span className="mono">{h.uniqKey}</span>
              <CopyButton text={h.uniqKey} label={t.messages.id} />
            </>
          }
        />
        <Fact name={w.topic} value={<TopicName name={h.topic} />} />
        <Fact name={t.messages.columns.keys} value={h.keys} mono />
        <Fact name={w.group} value={h.producerGroup} />
        <Fact name={h.discarded ? w.discardedAt : w.stored} value={<TimeAge ms={h.storedAt} />} />
        {!h.discarded && (
          <>
            <Fact name={w.checks} value={count(h.checks)} />
            <Fact name={w.lastCheck} value={h.lastCheckAt ? <TimeAge ms={h.lastCheckAt} /> : t.never} />
            <Fact
              name={w.nextCheck}
              value={
                <>
                  <Time ms={h.nextCheckAt} /> <span className="dim">· </span>
                  <NextCheck half={h} at={at} />
                </>
              }
            />
          </>
        )}
        <Fact name={t.messages.columns.size} value={bytes(h.bytes)} />
        <Fact name={w.position} value={`${h.broker} : ${count(h.halfOffset)}`} />
      </dl>
      <div className="row wrap" style={{ marginTop: 16 }}>
        {h.discarded && (
          <ActionButton primary test="check" needs={onMessagesOf(h.topic)} onClick={() => decide('check')}>
            {w.check}
          </ActionButton>
        )}
        <ActionButton test="commit" needs={onMessagesOf(h.topic)} onClick={() => decide('commit')}>
          {w.commit}
        </ActionButton>
        <ActionButton test="rollback" needs={onMessagesOf(h.topic)} onClick={() => decide('rollback')}>
          {w.rollback}
        </ActionButton>
      </div>
    </Panel>
  )
}
