// The Records tab: the classic RocketMQ trace, as producer and consumer summaries and the 20 raw
// fields.
import type { MessageLifecycle, TraceRecord } from '../../api/types'
import { useT, type Dictionary } from '../../i18n'
import { Time } from '../../components/inline'
import { ExportMenu } from '../../components/table-footer'
import { copiesOf } from '../../lib/waterfall/model'
import { fields, consumers } from './classic-trace'

export function RecordsTab({ lifecycle }: { lifecycle: MessageLifecycle }) {
  const t = useT()
  const records = lifecycle.records
  if (records.length === 0) return <p className="dim pad">{t.lifecycle.noRecords}</p>
  const table = () => ({
    header: [...fields],
    rows: records.map(
      (r) => fields.map((f) => (typeof r[f] === 'boolean' ? String(r[f]) : r[f])) as (string | number)[],
    ),
  })
  return (
    <>
      <ClassicSummary lifecycle={lifecycle} />
      <div className="legend">
        <span className="grow">{t.lifecycle.recordsHint}</span>
        <ExportMenu name={`records-${copiesOf(lifecycle)[0]?.id}`} table={table} />
      </div>
      <div className="scroll-x" tabIndex={0} role="group" aria-label={t.lifecycle.tabs.records}>
        <table className="plain-table" data-test="records">
          <thead>
            <tr>
              {fields.map((f) => (
                <th key={f} scope="col" className="mono">
                  {f}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {records.map((r, i) => (
              <tr key={i}>
                {fields.map((f) => (
                  <td key={f} className="mono nowrap">
                    {f === 'timestamp' ? (
                      <span title={String(r[f])}>
                        <Time ms={r[f]} precision="ms" />
                      </span>
                    ) : (
                      String(r[f])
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

function status(r: TraceRecord, t: Dictionary): string {
  if (r.trace_type === 'SubBefore') return t.lifecycle.classic.notReported
  return t.lifecycle.classic.codes[String(r.consume_status)] ?? String(r.consume_status)
}

function ClassicSummary({ lifecycle }: { lifecycle: MessageLifecycle }) {
  const t = useT()
  const c = t.lifecycle.classic
  const pub = lifecycle.records.find((r) => r.trace_type === 'Pub')
  return (
    <div className="grid2" style={{ borderTop: 0 }}>
      <section>
        <div className="sect-head">
          <h2>{t.lifecycle.producerColumns}</h2>
        </div>
        {pub && (
          <table className="plain-table">
            <thead>
              <tr>
                <th scope="col">{c.status}</th>
                <th scope="col" className="num">
                  {c.created}
                </th>
                <th scope="col">{c.producer}</th>
              </tr>
            </thead>
            <tbody>
              <tr>
                <td>{pub.success ? c.sent : c.failed}</td>
                <td className="num">{pub.cost_time} ms</td>
                <td className="mono">{pub.client_host}</td>
              </tr>
            </tbody>
          </table>
        )}
      </section>
      <section>
        {consumers(lifecycle.records).map(([group, rows]) => (
          <div key={group} style={{ marginBottom: 10 }}>
            <div className="sect-head">
              <h2>{t.lifecycle.consumerColumns(group)}</h2>
            </div>
            <table className="plain-table">
              <thead>
                <tr>
                  <th scope="col">{c.consumeStatus}</th>
                  <th scope="col">{c.retrieved}</th>
                  <th scope="col" className="num">
                    {c.took}
                  </th>
                  <th scope="col">{c.consumer}</th>
                </tr>
              </thead>
              <tbody>
                {rows.map((r, i) => (
                  <tr key={i}>
                    <td>{status(r, t)}</td>
                    <td className="nowrap">
                      <Time ms={r.timestamp} />
                    </td>
                    <td className="num nowrap">{r.cost_time} ms</td>
                    <td className="mono">{r.client_host}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          </div>
        ))}
      </section>
    </div>
  )
}
