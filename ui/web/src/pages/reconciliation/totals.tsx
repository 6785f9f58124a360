// The rows of a statement or of a key lookup, and the menu that exports them.
import { Menu } from '@mantine/core'
import type { ReactNode } from 'react'
import type { RowTotal } from '../../api/reconciliation'
import { useT } from '../../i18n'
import { count } from '../../lib/format'

const tones: Record<string, string> = {
  dead: 'bad',
  skipped: 'bad',
  expired: 'bad',
  discarded: 'bad',
  'not-sent': 'bad',
  unknown: 'warn',
}

/** Returns the class of a row's count. */
export const toneOf = (row: string, n: number) => (n === 0 ? 'dim' : (tones[row] ?? ''))

type TotalsProps = {
  rows: RowTotal[]
  heading: string
  selected?: string
  onSelect: (row: string, reason?: string) => void
  action?: (row: string) => ReactNode
  total?: ReactNode
}

export function Totals({ rows, heading, selected, onSelect, action, total }: TotalsProps) {
  const w = useT().reconciliation
  return (
    <div className="scroll-x" style={{ flex: 'none' }}>
      <table className="plain-table reconciled" data-test="totals">
        <thead>
          <tr>
            <th>{w.outcome}</th>
            <th className="num">{heading}</th>
            <th>{w.why}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((r) => (
            <tr key={r.row} data-test={r.row} aria-current={r.row === selected || undefined}>
              <td>
                {r.messages > 0 ? (
                  <button type="button" onClick={() => onSelect(r.row)}>
                    {r.text}
                  </button>
                ) : (
                  <span className="dim">{r.text}</span>
                )}
              </td>
              <td className={`num ${toneOf(r.row, r.messages)}`}>{count(r.messages)}</td>
              <td>
                {r.reasons.map((reason, i) => (
                  <div key={i}>
                    {r.reasons.length > 1 && (
                      <button type="button" onClick={() => onSelect(r.row, reason.reason)}>
                        {count(reason.messages)}
                      </button>
                    )}{' '}
                    {reason.text} <span className="dim">{reason.next}</span> {action?.(r.row)}
                  </div>
                ))}
                {r.replayed > 0 && <div className="dim">{w.replayed(count(r.replayed))}</div>}
              </td>
            </tr>
          ))}
          {total}
        </tbody>
      </table>
    </div>
  )
}

type ExportProps = { label: string; href?: (format: string) => string; onClick?: (format: string) => void }

export function ExportMenu({ label, href, onClick }: ExportProps) {
  const w = useT().reconciliation
  return (
    <Menu position="bottom-end" shadow="md">
      <Menu.Target>
        <button type="button" className="act" data-test="export">
          {label}
        </button>
      </Menu.Target>
      <Menu.Dropdown>
        {Object.entries(w.formats).map(([format, name]) =>
          href ? (
            <Menu.Item key={format} component="a" href={href(format)} download>
              {name}
            </Menu.Item>
          ) : (
            <Menu.Item key={format} onClick={() => onClick?.(format)}>
              {name}
            </Menu.Item>
          ),
        )}
      </Menu.Dropdown>
    </Menu>
  )
}
