// One funnel: its headline, and the tree of its steps.
import { useEffect, useRef, type ReactNode } from 'react'
import type { Funnel, FunnelRow } from '../../api/flows'
import { now } from '../../app/live'
import { useZone } from '../../app/prefs'
import { GroupName } from '../../components/inline'
import { useT } from '../../i18n'
import { estimate, mainReason, stepName, treeGuides, type Guide } from '../../lib/flows'
import { duration } from '../../lib/format'
import { stamp } from '../../lib/time'
import { percent } from '../analysis/format'

type Props = { funnel: Funnel; isSelected: (r: FunnelRow) => boolean; select: (r: FunnelRow, reason?: string) => void }

const asPercent = (share: number): string => percent(share * 1e6, 1e6)

export function FunnelView({ funnel: { rows, headline, text, truncated }, isSelected, select }: Props): ReactNode {
  const w = useT().flows
  const reason = mainReason(rows[headline])
  const { missing, steady, exact } = rows[headline]
  const worst = reason || (missing > 0 && !(steady && exact)) ? rows[headline] : undefined
  const guides = treeGuides(rows.map((r) => r.depth))
  const name = w.from(stepName(rows[0].step))
  return (
    <section className="funnel" data-test="funnel" aria-label={name}>
      <div className="headline">
        <p className="sentence" data-test="answer">
          {worst?.worsened && (
            <span className="warn" aria-hidden="true">
              !{' '}
            </span>
          )}
          {text}
        </p>
        {worst && !worst.reused && !isSelected(worst) && (
          <button
            type="button"
            className={worst.worsened ? 'act primary' : 'act'}
            data-test="show-keys"
            onClick={() => select(worst, reason)}
          >
            {w.showKeys}
          </button>
        )}
      </div>
      <table className="plain-table" aria-label={name}>
        <thead>
          <tr>
            {Object.entries(w.columns).map(([id, label]) => (
              <th key={id} scope="col" className={['reached', 'median', 'p99'].includes(id) ? `${id} num` : id}>
                {label}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((r, i) => (
            <Step key={i} row={r} guides={guides[i]} selected={isSelected(r)} select={() => select(r)} />
          ))}
        </tbody>
      </table>
      {truncated && <p className="flow-notes dim">{w.truncated}</p>}
    </section>
  )
}

type StepProps = { row: FunnelRow; guides: Guide[]; selected: boolean; select: () => void }

function Step({ row: r, guides, selected, select }: StepProps): ReactNode {
  const w = useT().flows
  const element = useRef<HTMLTableRowElement>(null)
  useEffect(() => {
    if (selected) element.current?.scrollIntoView({ block: 'nearest' })
  }, [selected])
  const first = r.depth === 0
  const listable = !first && !r.reused
  const name = stepName(r.step)
  const mark = r.exact ? '' : '~'
  const time = (micros: number): ReactNode => !first && (r.reached > 0 ? mark + duration(micros) : '–')
  const notes = [
    r.text,
    r.underway > 0 && !r.reasons.some((x) => x.reason === 'underway') && w.underway(estimate(r, r.underway)),
    r.elsewhere > 0 && w.elsewhere(estimate(r, r.elsewhere), r.alternatives.map(stepName).join(', ')),
    r.repeated && w.repeated,
  ]
  return (
    <tr
      ref={element}
      className={listable ? (selected ? 'click on' : 'click') : undefined}
      data-step={name}
      onClick={(e) => listable && !(e.target as Element).closest('a') && select()}
    >
      <td className="step">
        {guides.map((g, i) => (
          <i key={i} className={g} style={{ left: 20 + 14 * Math.min(i, maxIndent - 1) }} />
        ))}
        <div style={{ paddingLeft: first ? 0 : 4 + 14 * Math.min(r.depth, maxIndent) }}>
          {listable ? (
            <button type="button" className="plain name" aria-expanded={selected} title={name}>
              {name}
            </button>
          ) : (
            <span className="name" title={name}>
              {name}
            </span>
          )}
          {r.nextIdField && (
            <span className="id-field dim mono" data-test="id-field" title={w.idField(r.nextIdField)}>
              {r.nextIdField === '(key)' ? w.key : r.nextIdField}
            </span>
          )}
        </div>
      </td>
      <td title={r.evidenceText}>
        <Performer row={r} />
      </td>
      <td className="num nowrap" title={first ? undefined : w.reachedOf(estimate(r, r.reached), estimate(r, r.keys))}>
        {estimate(r, r.reached)}
      </td>
      <td>
        {!first && r.share < 0 && <span className="dim">{w.tooEarly}</span>}
        {!first && r.share >= 0 && (
          <span className={r.worsened ? 'share-bar worsened' : 'share-bar'}>
            <span aria-hidden="true">
              <i style={{ width: `${100 * r.share}%` }} />
            </span>
            {mark + asPercent(r.share)}
          </span>
        )}
      </td>
      <td className="num nowrap">{time(r.medianMicros)}</td>
      <td className="num nowrap">{time(r.p99Micros)}</td>
      <td className="trend">{r.intervals.length > 1 && <Trend row={r} />}</td>
      <td className={r.worsened ? undefined : 'dim'}>{w.join(notes.filter(Boolean))}</td>
    </tr>
  )
}

const maxIndent = 4 // levels; deeper steps would leave no space for their names

function Performer({ row: r }: { row: FunnelRow }): ReactNode {
  const w = useT().flows
  const [who, why] = r.group
    ? [<GroupName key="" name={r.group} />, w.evidence[r.groupEvidence]]
    : r.depth === 0
      ? [r.producer, r.producer && w.producer]
      : r.candidates.length === 1
        ? [<GroupName key="" name={r.candidates[0]} />, w.unproven]
        : [`? ${w.unknownGroup}`, r.candidates.length > 0 && w.candidates(r.candidates.length)]
  return (
    <>
      {who} <span className="dim proof">{why}</span>
    </>
  )
}

const trend = { width: 96, height: 20 }

/** Draws the share of each interval as a column, and the shift as a dashed line. */
function Trend({ row: { intervals, shift, worsened } }: { row: FunnelRow }): ReactNode {
  const w = useT().flows
  const zone = useZone()
  const at = (micros: number): string => stamp(micros / 1000, zone, now())
  // The server leaves out the intervals without keys, so the smallest distance is the length of each.
  const length = Math.min(...intervals.slice(1).map((p, i) => p.fromMicros - intervals[i].fromMicros))
  const from = intervals[0].fromMicros
  const scale = trend.width / (intervals[intervals.length - 1].fromMicros + length - from)
  const width = Math.max(1, length * scale - 1)
  const label = shift ? w.shift(asPercent(shift.before), asPercent(shift.after), at(shift.atMicros)) : w.noShift
  return (
    <svg
      {...trend}
      viewBox={`0 0 ${trend.width} ${trend.height}`}
      preserveAspectRatio="none"
      role="img"
      aria-label={label}
    >
      {intervals.map((p) => {
        const x = (p.fromMicros - from) * scale
        const height = (trend.height * p.reached) / p.keys
        return (
          <g key={p.fromMicros}>
            <title>{`${at(p.fromMicros)}: ${percent(p.reached, p.keys)}`}</title>
            <rect x={x} width={width} height={trend.height - height} fill={worsened ? 'var(--warn)' : 'none'} />
            <rect x={x} y={trend.height - height} width={width} height={height} fill="var(--own)" opacity={0.45} />
          </g>
        )
      })}
      {shift && (
        <path d={`M${(shift.atMicros - from) * scale} 0V${trend.height}`} stroke="var(--text)" strokeDasharray="2 2" />
      )}
    </svg>
  )
}
