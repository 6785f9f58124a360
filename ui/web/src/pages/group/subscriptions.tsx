// The Subscriptions tab. Subscriptions that differ from the most common one are highlighted.
import type { Group } from '../../api/types'
import { useT } from '../../i18n'
import { subscriptionMatrix, formatSubscription } from '../../lib/subscriptions'
import { StatusMessage } from '../../components/states'
import { TopicName } from '../../components/inline'

export function Subscriptions({ group }: { group: Group }) {
  const t = useT()
  const m = subscriptionMatrix(group)
  if (group.subscriptions.length === 0 && m.rows.length === 0)
    return <StatusMessage tone="none" title={t.groups.noSubscriptions} />
  if (m.rows.length === 0) return <SubscriptionList group={group} />
  return (
    <>
      {!group.subscriptionsConsistent && (
        <p className="strip warn" role="alert" style={{ margin: '12px 0 0' }}>
          ! {t.groups.inconsistentText}
        </p>
      )}
      <div className="scroll-x" tabIndex={0} role="group" aria-label={t.groups.subscriptions}>
        <table className="plain-table">
          <thead>
            <tr>
              <th scope="col">{t.groups.topic}</th>
              {m.members.map((id) => (
                <th key={id} scope="col" className="mono">
                  {id}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {m.rows.map((r) => (
              <tr key={r.topic}>
                <th scope="row" style={{ height: 30 }}>
                  <TopicName name={r.topic} />
                </th>
                {r.cells.map((c, i) => (
                  <td key={i} className="mono">
                    {c.differs ? (
                      <span className="tag warn">! {c.text || t.none}</span>
                    ) : (
                      c.text || <span className="dim">{t.none}</span>
                    )}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  )
}

function SubscriptionList({ group }: { group: Group }) {
  const t = useT()
  return (
    <table className="plain-table">
      <thead>
        <tr>
          <th scope="col">{t.groups.topic}</th>
          <th scope="col">{t.groups.expression}</th>
        </tr>
      </thead>
      <tbody>
        {group.subscriptions.map((s, i) => (
          <tr key={i}>
            <td>
              <TopicName name={s.topic} />
            </td>
            <td className="mono">{formatSubscription(s)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
