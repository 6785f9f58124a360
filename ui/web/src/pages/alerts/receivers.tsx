// The Receivers tab: delivery status and active mutes.
import type { AlertList } from '../../api/types'
import { useT } from '../../i18n'
import { count } from '../../lib/format'
import { Time, TimeAge } from '../../components/inline'
import { AlertLabels } from './labels'

export function Receivers({ alerts: a }: { alerts: AlertList }) {
  const t = useT()
  const w = t.alerts
  return (
    <div style={{ paddingTop: 12 }}>
      <h2 className="pad" style={{ paddingBottom: 0 }}>
        {w.receivers}
      </h2>
      {a.receivers.length === 0 && <p className="pad warn">! {w.noReceiver}</p>}
      {a.receivers.length > 0 && (
        <table className="plain-table" data-test="receivers">
          <thead>
            <tr>
              <th scope="col">{w.receiver}</th>
              <th scope="col">{w.kind}</th>
              <th scope="col">{w.state}</th>
              <th scope="col" className="num">
                {w.lastSent}
              </th>
            </tr>
          </thead>
          <tbody>
            {a.receivers.map((r) => (
              <tr key={r.name}>
                <td>{r.name}</td>
                <td>{r.kind}</td>
                <td style={{ overflowWrap: 'anywhere' }}>
                  {r.lastError ? (
                    <span className="bad">✕ {w.deliveryFailed(count(r.tries), r.lastError)}</span>
                  ) : r.sentAt ? (
                    <span className="ok">✓ {w.ok}</span>
                  ) : (
                    <span className="dim">{w.nothingSent}</span>
                  )}
                </td>
                <td className="num">
                  <TimeAge ms={r.sentAt} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      <h2 className="pad" style={{ marginTop: 24, paddingBottom: 0 }}>
        {w.mutes}
      </h2>
      {a.mutes.length === 0 && (
        <p className="pad dim" style={{ marginTop: 4 }}>
          {w.noMutes}
        </p>
      )}
      {a.mutes.length > 0 && (
        <table className="plain-table" data-test="mutes">
          <thead>
            <tr>
              <th scope="col">{w.rule}</th>
              <th scope="col">{w.resource}</th>
              <th scope="col">{w.until}</th>
              <th scope="col">{w.reason}</th>
              <th scope="col">{w.by}</th>
            </tr>
          </thead>
          <tbody>
            {a.mutes.map((m) => (
              <tr key={m.rule + JSON.stringify(m.labels)}>
                <td>{a.rules.find((r) => r.id === m.rule)?.title ?? m.rule}</td>
                <td>{Object.keys(m.labels).length ? <AlertLabels labels={m.labels} /> : w.wholeRule}</td>
                <td>
                  <Time ms={m.untilAt} />
                </td>
                <td>{m.reason}</td>
                <td>{m.by}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  )
}
