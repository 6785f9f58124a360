// Building blocks that the sections of the cluster page share.
import type { ReactNode } from 'react'
import type { ClusterHealth } from '../../api/cluster'
import { useT } from '../../i18n'

type SectionProps = { title: string; test: string; action?: ReactNode; children: ReactNode }

export function Section({ title, test, action, children }: SectionProps) {
  return (
    <section data-test={test}>
      <div className="sect-head">
        <h2>{title}</h2>
        {action}
      </div>
      {children}
    </section>
  )
}

export function PlainTable({ label, columns, children }: { label: string; columns: string[]; children: ReactNode }) {
  return (
    <div className="scroll-x" tabIndex={0} role="group" aria-label={label}>
      <table className="plain-table">
        <thead>
          <tr>
            {columns.map((c) => (
              <th key={c} scope="col">
                {c}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  )
}

/** A placeholder for a value that a node has not reported. */
export function Unknown() {
  return <span className="dim nowrap">? {useT().unknown}</span>
}

export const UnknownCells = ({ count }: { count: number }) =>
  Array.from({ length: count }, (_, i) => (
    <td key={i}>
      <Unknown />
    </td>
  ))

export const tones: Record<string, string> = { healthy: 'ok', warning: 'warn', critical: 'bad' }

/** Returns the color of a value that the server has reported a problem with, so that the page needs no thresholds. */
export function problemTone(
  health: ClusterHealth,
  node: number,
  matches: (p: ClusterHealth['problems'][0]) => boolean,
) {
  return tones[health.problems.find((p) => p.node === node && matches(p))?.severity ?? ''] ?? ''
}
