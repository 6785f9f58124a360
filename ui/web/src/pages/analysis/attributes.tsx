// The attributes that distinguish the selected messages from the others, most significant first.
import type { AttributeFinding, Comparison } from '../../api/types'
import { useZone } from '../../app/prefs'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { count, duration, truncateMiddle, shorten } from '../../lib/format'
import { AppLink } from '../../components/inline'
import { attributeLabel, percent, valueLabel } from './format'

export function AttributeTable({ comparison: c }: { comparison: Comparison }) {
  const t = useT()
  const w = t.analysis
  return (
    <div className="scroll-x">
      <table className="plain-table" data-test="findings">
        <thead>
          <tr>
            <th scope="col">{w.commonAttributes}</th>
            <th scope="col">
              <i className="swatch" style={{ background: 'var(--work)' }} /> {w.selected}
            </th>
            <th scope="col">
              <i className="swatch" style={{ background: 'var(--none)' }} /> {c.earlier ? w.earlier : w.others}
            </th>
            <th scope="col">{t.messages.title}</th>
          </tr>
        </thead>
        <tbody>
          {c.findings.map((f) => (
            <Row key={`${f.finding.attribute}=${f.finding.value}`} found={f} />
          ))}
        </tbody>
      </table>
    </div>
  )
}

function Row({ found }: { found: AttributeFinding }) {
  const t = useT()
  const zone = useZone()
  const f = found.finding
  const value = valueLabel(f, t, zone)
  // Drop from and to, because AppLink adds the page's current time range.
  const search = Object.fromEntries(Object.entries(found.search).filter(([k]) => k !== 'from' && k !== 'to'))
  const id = f.examples[0]
  const [{ topic }] = useUrl()
  return (
    <tr>
      <td>
        <span className="dim">{attributeLabel(f, t)}</span>{' '}
        <b style={{ fontWeight: 600 }} title={value}>
          {shorten(value, 60)}
        </b>
      </td>
      <td>
        <Share n={f.chosen} of={f.chosenOf} color="var(--work)" />
      </td>
      <td>
        <Share n={f.others} of={f.othersOf} color="var(--none)" />
      </td>
      <td className="nowrap">
        {Object.keys(search).length > 0 && (
          <>
            <AppLink to="/messages" search={search}>
              {t.analysis.search}
            </AppLink>{' '}
            ·{' '}
          </>
        )}
        {found.where && topic && (
          <>
            <AppLink to="/topics/$topic/search" params={{ topic }} search={{ where: found.where }}>
              {t.bodies.title}
            </AppLink>{' '}
            ·{' '}
          </>
        )}
        {id && (
          <AppLink to="/messages/$id" params={{ id }} title={id}>
            {t.analysis.example} <span className="mono">{truncateMiddle(id)}</span>
          </AppLink>
        )}
      </td>
    </tr>
  )
}

function Share({ n, of, color }: { n: number; of: number; color: string }) {
  return (
    <span className="row" style={{ gap: 8 }} title={`${count(n)} / ${count(of)}`}>
      <span style={{ width: 120, height: 10, background: 'var(--side)', flex: 'none' }} aria-hidden="true">
        <span
          style={{
            display: 'block',
            height: 10,
            width: `${(100 * n) / Math.max(1, of)}%`,
            minWidth: n ? 2 : 0,
            background: color,
          }}
        />
      </span>
      <b style={{ fontWeight: 600, minWidth: 48 }}>{percent(n, of)}</b>
      <span className="dim">
        {count(n)} / {count(of)}
      </span>
    </span>
  )
}

/** Describes the sample behind a comparison. */
export function SampleNote({ comparison: c }: { comparison: Comparison }) {
  const t = useT()
  const w = t.analysis
  const l = c.looked
  const longest = c.leastMicros > 0 && (c.set === 'late' || c.set === 'slow')
  return (
    <p className="dim" data-test="rests-on" style={{ margin: '8px var(--gutter) 16px', fontSize: 12, maxWidth: 900 }}>
      {w.compared(count(c.chosenCompared), count(c.chosenFound), count(c.othersCompared), count(c.othersFound))}{' '}
      {l.share < 1
        ? w.sampled(count(l.messages), count(l.messagesStored), l.moments)
        : w.allExamined(count(l.messagesStored))}{' '}
      {l.topics < l.topicsOf && w.topics(l.topics, l.topicsOf)} {longest && w.threshold(duration(c.leastMicros))}{' '}
      {w.properties(count(c.properties.messagesRead), c.properties.why)} {w.took(duration(l.elapsedMicros))}
    </p>
  )
}
