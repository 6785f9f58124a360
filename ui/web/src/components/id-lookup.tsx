// The parts of pages that show a business ID, or say where IDs could not be searched.
import type { ReactNode } from 'react'
import type { ShownId, UnindexedRange } from '../api/types'
import { useUrl } from '../app/url'
import { useT } from '../i18n'
import { count } from '../lib/format'
import { toUrl } from '../lib/range'
import { AppLink, Time } from './inline'

/** The business ID that a list shows in place of a message's keys. */
export function IdLabel({ id }: { id: ShownId }): ReactNode {
  const w = useT().idLookup
  if (id.missing)
    return (
      <span className="dim cut" title={w.missingHint[id.missing]}>
        {w.missing[id.missing] ?? id.missing}
      </span>
    )
  return (
    <AppLink to="/keys/$key" params={{ key: id.value }} className="cut mono" title={`${id.field} ${id.value}`}>
      {id.value}
    </AppLink>
  )
}

/** Offers the fields in which a value occurs that was matched only with keys. */
export function OtherFields({ fields }: { fields?: string[] }): ReactNode {
  const w = useT().idLookup
  const [, set] = useUrl()
  if (!fields?.length) return null
  return (
    <div className="unindexed" data-test="other-fields">
      <span className="dim">{w.onlyKeys}</span>{' '}
      {fields.map((field) => (
        <button key={field} type="button" className="act quiet mono" onClick={() => set({ field }, false)}>
          {field}
        </button>
      ))}
    </div>
  )
}

const maxRanges = 5

type TimeRange = Pick<UnindexedRange, 'fromMicros' | 'toMicros'>

/** Lists the messages in which a value could not be searched as a business ID, with links that scan their bodies. */
export function Unindexed({
  ranges,
  value,
  searched,
}: {
  ranges?: UnindexedRange[]
  value?: string
  /** The time range of the scans. The default is that of each topic's unindexed messages. */
  searched?: TimeRange
}): ReactNode {
  const w = useT().idLookup
  if (!ranges?.length) return null
  return (
    <div className="unindexed" data-test="unindexed">
      <span className="dim">{w.unindexed}</span>
      <ul>
        {ranges.slice(0, maxRanges).map((r) => (
          <li key={`${r.topic} ${r.reason}`}>
            {r.topic || w.everyTopic}{' '}
            <span className="dim">
              · {w.reasons[r.reason] ?? r.reason}
              {r.reason === 'unscanned' && (
                <>
                  {' '}
                  · {w.until} <Time ms={r.toMicros / 1000} />
                </>
              )}
            </span>{' '}
            {r.topic && r.reason !== 'hidden' && (
              <AppLink to="/topics/$topic/search" params={{ topic: r.topic }} search={scanOf(searched ?? r, value)}>
                {w.scan}
              </AppLink>
            )}
          </li>
        ))}
        {ranges.length > maxRanges && <li className="dim">{w.moreTopics(count(ranges.length - maxRanges))}</li>}
      </ul>
    </div>
  )
}

function scanOf(r: TimeRange, text?: string): Record<string, string | undefined> {
  const second = (micros: number): number => Math.floor(micros / 1e6) * 1000
  return { last: undefined, ...toUrl({ from: second(r.fromMicros), to: second(r.toMicros) + 1000 }), text }
}
