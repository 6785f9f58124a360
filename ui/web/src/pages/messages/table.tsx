// A table of messages with the start of each body and its worst outcome.
import { createContext, useContext, useMemo, useState, type ReactNode } from 'react'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { summarizeCopies, type MessageRow } from '../../lib/copies'
import { bytes } from '../../lib/format'
import { monoWidth, type Column } from '../../components/column'
import { Table, type RowRange, type TableProps } from '../../components/table'
import { toneOf } from '../message/labels'
import { batchesOf } from './batches'
import { useMessageColumns } from './columns'
import { useBodyPreviews, useOutcomes, type BodyPreview, type ByRow, type Outcome } from './details'
import { keyOf, type SearchState } from './stream'

// The cells read these from a context, so that the columns and the sorted rows stay the same when they arrive.
const Details = createContext<{ bodies?: ByRow<BodyPreview>; outcomes?: ByRow<Outcome> }>({})

const hiddenByDefault = ['size', 'state', 'type', 'queue', 'accepted', 'producer']

function useColumns(withTopic: boolean, keysWidth: number): Column<MessageRow>[] {
  const c = useT().messages.columns
  const stored = useMessageColumns(withTopic)
  return useMemo(() => {
    const loaded = { unsortable: true, exported: 'never', value: () => '' } as const
    const added: Column<MessageRow>[] = [
      { ...loaded, id: 'outcome', label: c.outcome, width: 380, grow: 1.5, render: (m) => <OutcomeCell row={m} /> },
      { ...loaded, id: 'body', label: c.body, width: 200, grow: 3, render: (m) => <BodyCell row={m} /> },
    ]
    return stored.flatMap((column): Column<MessageRow>[] => {
      if (column.id === 'keys') return [{ ...column, width: keysWidth, grow: undefined }, ...added]
      return [hiddenByDefault.includes(column.id) ? { ...column, hidden: true, exported: 'always' } : column]
    })
  }, [c, stored, keysWidth])
}

type Props = Omit<TableProps<MessageRow>, 'columns' | 'rowKey'> & { search: SearchState; withTopic: boolean }

export function MessageTable({ search, withTopic, ...table }: Props): ReactNode {
  const { rows } = table
  const [{ cols }] = useUrl()
  const keysWidth = useMemo(
    () => monoWidth(rows.map((m) => (m.matchedField ? `${m.matchedField}   ` : '') + m.keys.join(' '))),
    [rows],
  )
  const columns = useColumns(withTopic, keysWidth)
  const [inView, setInView] = useState<RowRange>()
  const complete = search.state !== 'running' || !search.fresh
  const batches = inView ? batchesOf(rows, inView, complete) : []
  const batchesFor = (id: string): MessageRow[][] => (!cols || cols.split(',').includes(id) ? batches : [])
  const bodies = useBodyPreviews(batchesFor('body'))
  const outcomes = useOutcomes(batchesFor('outcome'))
  return (
    <Details value={{ bodies, outcomes }}>
      <Table {...table} columns={columns} rowKey={keyOf} onRowsInView={setInView} />
    </Details>
  )
}

const Loading = (): ReactNode => (
  <span className="dim" aria-busy="true">
    …
  </span>
)

function BodyCell({ row }: { row: MessageRow }): ReactNode {
  const w = useT().messages.bodies
  const body = useContext(Details).bodies?.get(keyOf(row))
  if (!body) return null
  if (body === 'loading') return <Loading />
  if (body !== 'failed' && body.kind === 'text') {
    const line = body.text.replace(/\s+/g, ' ')
    return (
      <span className="mono cut" data-test="body-start" title={body.text}>
        {line}
      </span>
    )
  }
  const kind = body === 'failed' ? body : body.kind
  return (
    <span className="dim cut" data-test="body-start">
      {kind === 'binary' ? w.binary(bytes(row.bodyBytes)) : w.absent[kind]}
    </span>
  )
}

const unknown: Outcome = { state: 'unknown', groups: [] }

/** The states that all groups share or that are no group's fault, so that naming one would mislead. */
const withoutGroup = [
  'consumed',
  'filtered',
  'scheduled',
  'cancelled',
  'undecided',
  'rolled-back',
  'discarded',
  'deduplicated',
]

function OutcomeCell({ row }: { row: MessageRow }): ReactNode {
  const t = useT()
  const w = t.messages.outcomes
  const loaded = useContext(Details).outcomes?.get(keyOf(row))
  if (!loaded) return null
  if (loaded === 'loading') return <Loading />
  const { state, groups, ackedWithError, partial } = loaded === 'failed' ? unknown : loaded
  const nobody = { 'no-groups': t.waterfall.noGroups, 'hidden-groups': t.waterfall.hiddenGroups }[state]
  const { tone, sign } = ackedWithError
    ? { tone: 'warn', sign: '!' }
    : nobody
      ? { tone: 'none', sign: '○' }
      : toneOf({ state: partial && state === 'consumed' ? 'unknown' : state })
  const label = ackedWithError ? w.ackedWithError : (nobody ?? t.waterfall.states[state] ?? state)
  const namesGroup = groups.length > 0 && (ackedWithError || !withoutGroup.includes(state))
  const { duplicates } = summarizeCopies(row)
  return (
    <span className="cut" title={groups.length > 0 ? w.inGroup(label, groups.join(', '), 0) : undefined}>
      <span className={tone} data-test="outcome" data-state={state}>
        {sign} {namesGroup ? w.inGroup(label, groups[0], groups.length - 1) : label}
      </span>
      {partial && <span className="dim"> · {t.waterfall.otherGroupsUnknown}</span>}
      {duplicates > 0 && <span className="dim"> · {t.messages.marks.duplicates(duplicates + 1)}</span>}
    </span>
  )
}
