// The notes and tables of a migration's status and of a step's preview.
import type { ReactNode } from 'react'
import type { MigrationNote, MigrationPlan, MigrationTopic } from '../../api/migration'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { PlainTable, UnknownCells } from '../cluster/section'

export function Note({ note }: { note: MigrationNote }): ReactNode {
  return (
    <p data-code={note.code} className={note.level === 'blocker' ? 'bad' : undefined}>
      {note.level === 'blocker' && '✕ '}
      {note.level === 'warning' && <b className="warn">! </b>}
      {note.text}
    </p>
  )
}

export function Topics({
  topics,
  actions,
}: {
  topics: MigrationTopic[]
  actions?: (k: MigrationTopic) => ReactNode
}): ReactNode {
  const w = useT().migration
  return (
    <PlainTable label={w.topics} columns={actions ? [...w.topicColumns, w.actions] : w.topicColumns}>
      {topics.map((k) => (
        <tr key={k.name}>
          <td className="mono">{k.name}</td>
          <td className="nowrap">
            {k.type}
            {k.ordered && ` · ${w.ordered}`}
          </td>
          <td className="nowrap">
            {k.share}%{k.target !== k.share && ` → ${k.target}%`}
          </td>
          <td>
            <Note note={k.note} />
          </td>
          {actions && <td className="nowrap">{actions(k)}</td>}
        </tr>
      ))}
    </PlainTable>
  )
}

export function Plan({ plan }: { plan: MigrationPlan }): ReactNode {
  const w = useT().migration
  return (
    <div className="migration" data-test="plan">
      {plan.notes.map((n) => (
        <Note key={n.text} note={n} />
      ))}
      {plan.brokers.length > 0 && (
        <PlainTable label={w.brokerColumns[0]} columns={w.brokerColumns}>
          {plan.brokers.map((b) => (
            <tr key={b.name}>
              <td className="mono">{b.name}</td>
              {b.state === 'unknown' ? (
                <UnknownCells count={5} />
              ) : (
                [b.writable, b.backlog, b.transactions, b.scheduled, b.deadLetters].map((n, i) => (
                  <td key={i}>{count(n)}</td>
                ))
              )}
            </tr>
          ))}
        </PlainTable>
      )}
      {plan.topics.length > 0 && <Topics topics={plan.topics} />}
      {plan.clients.length > 0 && (
        <PlainTable label={w.clientColumns[2]} columns={w.clientColumns}>
          {plan.clients.map((c, i) => (
            <tr key={i}>
              <td>{c.role === 'producer' ? w.producer : w.consumer}</td>
              <td className="mono">{c.group}</td>
              <td className="mono">{c.id}</td>
              <td>
                {c.language} {c.version}
              </td>
            </tr>
          ))}
        </PlainTable>
      )}
    </div>
  )
}
