// The tab of a topic's page that shows which business IDs are indexed in its newest messages.
import { useState } from 'react'
import { useTopicIds, type TopicIds } from '../../api/bodies'
import type { Topic } from '../../api/types'
import { ActionButton } from '../../components/dialog'
import { AppLink } from '../../components/inline'
import { Loaded, StatusMessage } from '../../components/states'
import { useT, type Dictionary } from '../../i18n'
import { count } from '../../lib/format'
import { onTopic } from '../../lib/rights'
import { isManageable } from '../manage/detail'
import { EditDialog } from '../manage/edit'
import { SchemaButton } from './schema'

export function BusinessIds({ topic }: { topic: Topic }) {
  const t = useT()
  const query = useTopicIds(topic.name, topic.attributes?.['contrail.id.fields'])
  const [editing, setEditing] = useState(false)
  return (
    <div data-test="business-ids">
      <Loaded query={query} rows={4}>
        {(ids) => (
          <>
            <Summary ids={ids} />
            {ids.enabled && (
              <div className="strip">
                <span>{describeRule(ids.rule, t)}</span>
                {isManageable(topic) && (
                  <ActionButton test="id-fields" needs={onTopic(topic.name, 'update')} onClick={() => setEditing(true)}>
                    {t.topicIds.edit}
                  </ActionButton>
                )}
                {isManageable(topic) && ids.gaps.some((g) => g.reason === 'unreadable') && (
                  <SchemaButton topic={topic.name} />
                )}
                {ids.gaps.length > 0 && <SearchLink topic={topic.name} />}
              </div>
            )}
            {ids.enabled && <Tables ids={ids} />}
          </>
        )}
      </Loaded>
      {editing && <EditDialog kind="topic" name={topic.name} close={() => setEditing(false)} />}
    </div>
  )
}

function describeRule(rule: string, { topicIds: w }: Dictionary): string {
  if (rule === 'auto' || rule === 'off') return w[rule]
  const fields = rule.split(',')
  return fields[0] === 'auto' ? w.autoAnd(fields.slice(1).join(', ')) : w.only(fields.join(', '))
}

/** Rounds down, so that 100% means all messages. */
function share(n: number, of: number): string {
  const percent = Math.floor((100 * n) / of)
  return percent === 0 && n > 0 ? '<1%' : `${percent}%`
}

function SearchLink({ topic }: { topic: string }) {
  return (
    <AppLink to="/topics/$topic/search" className="act" params={{ topic }}>
      {useT().bodies.title}
    </AppLink>
  )
}

function Summary({ ids }: { ids: TopicIds }) {
  const w = useT().topicIds
  if (!ids.enabled) {
    return (
      <StatusMessage tone="none" title={w.disabled} actions={<SearchLink topic={ids.topic} />}>
        <p>{w.disabledText}</p>
      </StatusMessage>
    )
  }
  if (ids.messages === 0) {
    return (
      <StatusMessage tone="none" title={ids.answer === 'failed' ? w.unknown : w.empty}>
        {ids.answer !== 'failed' && ids.rule !== 'off' && <p>{w.emptyText}</p>}
        {ids.reason && <p className="dim">{ids.reason}</p>}
      </StatusMessage>
    )
  }
  const findsNothing = ids.withIds === 0 && ids.withKeys === 0 && ids.gaps.length === 0
  return (
    <div className="pad" role="status" style={{ marginTop: 14 }}>
      <b>{w.headline(share(ids.withIds, ids.messages), count(ids.messages))}</b>{' '}
      {!!ids.withKeys && w.withKeys(share(ids.withKeys, ids.messages))}
      {findsNothing && w.nameFields}
      {ids.unseenFields.length > 0 && <p className="warn">! {w.unseen(ids.unseenFields.join(', '))}</p>}
    </div>
  )
}

const firstColumn = { width: '36%' } // so that the numbers of both tables line up

function Tables({ ids }: { ids: TopicIds }) {
  const w = useT().topicIds
  const counts = (
    <>
      <th scope="col" className="num">
        {w.messages}
      </th>
      <th scope="col" className="num">
        {w.share}
      </th>
    </>
  )
  const cells = (n: number) => (
    <>
      <td className="num">{count(n)}</td>
      <td className="num">{share(n, ids.messages)}</td>
    </>
  )
  return (
    <div className="scroll-x" tabIndex={0} role="group" aria-label={w.tab}>
      {ids.fields.length > 0 && (
        <table className="plain-table tight" data-test="fields">
          <thead>
            <tr>
              <th scope="col" style={firstColumn}>
                {w.field}
              </th>
              {counts}
              <td />
            </tr>
          </thead>
          <tbody>
            {ids.fields.map((f) => (
              <tr key={f.name}>
                <td className="mono" style={{ overflowWrap: 'anywhere' }}>
                  {f.name}
                </td>
                {cells(f.messages)}
                <td>
                  <div className="meter" style={{ maxWidth: 240 }}>
                    <i style={{ width: `${(100 * f.messages) / ids.messages}%` }} />
                  </div>
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {ids.moreFields > 0 && <p className="pad dim">{w.moreFields(count(ids.moreFields))}</p>}
      {ids.gaps.length > 0 && (
        <table className="plain-table tight" data-test="gaps" style={{ marginTop: 16 }}>
          <thead>
            <tr>
              <th scope="col" style={firstColumn}>
                {w.gap}
              </th>
              {counts}
              <th scope="col">{w.next}</th>
            </tr>
          </thead>
          <tbody>
            {ids.gaps.map((g) => (
              <tr key={g.reason} data-code={g.reason}>
                <td>{w.gaps[g.reason]?.[0] ?? g.reason}</td>
                {cells(g.messages)}
                <td>{w.gaps[g.reason]?.[1]}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  )
}
