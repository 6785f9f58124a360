// The columns of the table below a map.
import { useMemo } from 'react'
import type { MapEdge } from '../../api/types'
import type { Column } from '../../components/column'
import { ApplicationName, GroupName, TopicName } from '../../components/inline'
import type { Dictionary } from '../../i18n'
import { count, duration, rate } from '../../lib/format'
import { failureRatio, highFailureRatio, isMeasured } from '../../lib/map'
import { percent } from '../analysis/format'

const links: Record<string, typeof ApplicationName | undefined> = {
  topic: TopicName,
  group: GroupName,
  application: ApplicationName,
}

function Name({ kind, name, t }: { kind: string; name: string; t: Dictionary }) {
  const Link = links[kind]
  return (
    <span className="cut" title={name}>
      {kind !== 'application' && <span className="dim">{t.map.kinds[kind]} </span>}
      {Link ? <Link name={name} /> : name}
    </span>
  )
}

/** `without` lists the IDs of the columns to leave out. */
export function useColumns(t: Dictionary, without?: string[]): Column<MapEdge>[] {
  return useMemo(() => columnsOf(t).filter((c) => !without?.includes(c.id)), [t, without])
}

function columnsOf(t: Dictionary): Column<MapEdge>[] {
  const w = t.map
  return [
    {
      id: 'from',
      label: w.from,
      width: 180,
      grow: 1.5,
      value: (l) => l.from,
      render: (l) => <Name kind={l.fromKind} name={l.from} t={t} />,
    },
    {
      id: 'to',
      label: w.to,
      width: 180,
      grow: 1.5,
      value: (l) => l.to,
      render: (l) => <Name kind={l.toKind} name={l.to} t={t} />,
    },
    {
      id: 'rate',
      label: w.rate,
      width: 100,
      right: true,
      value: (l) => (isMeasured(l) ? l.perSecond : ''),
      render: (l) => (isMeasured(l) ? rate(l.perSecond) : <span className="dim">–</span>),
    },
    {
      id: 'messages',
      label: w.messages,
      width: 110,
      right: true,
      value: (l) => (isMeasured(l) ? l.messages : ''),
      render: (l) => (isMeasured(l) ? count(l.messages) : <span className="dim">–</span>),
    },
    {
      id: 'failed',
      label: w.failed,
      width: 130,
      right: true,
      value: (l) => l.failed,
      render: (l) => (
        <span
          title={w.failedText}
          className={failureRatio(l) >= highFailureRatio ? 'bad' : l.failed ? undefined : 'dim'}
        >
          {l.failed ? `${count(l.failed)} (${percent(failureRatio(l) * 1e6, 1e6)})` : '0'}
        </span>
      ),
    },
    {
      id: 'p99',
      label: w.p99,
      width: 90,
      right: true,
      value: (l) => (isMeasured(l) && l.messagesMeasured ? l.p99Micros : -1),
      render: (l) =>
        isMeasured(l) && l.messagesMeasured ? (
          <span title={`${w.p99Text} (${count(l.messagesMeasured)})`}>{duration(l.p99Micros)}</span>
        ) : (
          <span className="dim">–</span>
        ),
    },
    {
      id: 'proof',
      label: w.evidence,
      width: 130,
      value: (l) => l.proof,
      render: (l) => (
        <span title={[l.proofText, ...(l.topics ?? [])].join('\n')}>{w.evidenceKinds[l.proof] ?? l.proof}</span>
      ),
    },
  ]
}
