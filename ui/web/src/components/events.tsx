// One line for an event of the broker.
import type { TrailEvent } from '../api/types'
import { useT } from '../i18n'
import { displayKind } from '../lib/changes'
import { count, duration } from '../lib/format'
import { RejectedKeys, ResetOffsets } from './changes'
import { AppLink, GroupName, Time, TopicName } from './inline'

const tones: Record<string, string> = {
  alarm: 'bad',
  'alarm-over': 'ok',
  'flush-stall': 'warn',
  'clock-jump': 'warn',
  refusal: 'warn',
  throttle: 'warn',
  retention: 'warn',
  reset: 'warn',
  'leader-change': 'warn',
  'node-silent': 'bad',
  'node-heard': 'ok',
  'held-up': 'warn',
  'trail-cut': 'warn',
  'log-damaged': 'bad',
  'log-failed': 'bad',
  'timer-lost': 'bad',
  'deleted-unread': 'bad',
  'retention-held': 'warn',
  'store-away': 'warn',
  'log-repaired': 'ok',
}

/**
 * Reports whether an event is worth listing. Leader-change events that only say that a replica became a follower or
 * briefly had no leader are not, because every replica logs them.
 */
export const isNotable = (event: TrailEvent) =>
  !(event.kind === 'leader-change' && (event.detail.state === 'follows' || event.detail.state === 'nobody'))

/** Reports whether an event concerns a single node that its text does not name. */
const isNodeEvent = (event: TrailEvent) =>
  event.kind in tones &&
  !event.kind.startsWith('node-') &&
  !event.topic &&
  !event.group &&
  !event.client &&
  !event.addr &&
  event.kind !== 'leader-change'

/** Links to the alert, or to the alert list if the event combines several. */
function AlertLink({ event }: { event: TrailEvent }) {
  const { alarm, where } = event.detail
  return (
    <AppLink to={alarm ? '/alerts/$id' : '/alerts'} params={alarm ? { id: alarm } : undefined}>
      {event.text}
      {where && ` (${where})`}
    </AppLink>
  )
}

export function EventLine({ event }: { event: TrailEvent }) {
  const t = useT()
  const kind = displayKind(event)
  return (
    <li>
      <span className="dim mono" style={{ minWidth: 60 }}>
        <Time ms={event.atMicros / 1000} />
      </span>
      <span className={'tag ' + (tones[kind] ?? '')}>{t.eventKinds[kind] ?? kind}</span>
      <span className="grow intext" style={{ overflowWrap: 'anywhere' }}>
        {event.kind.startsWith('alarm') ? <AlertLink event={event} /> : event.text}
        {event.kind === 'refusal' && <RejectedKeys detail={event.detail} />}{' '}
        {event.count > 1 && !event.detail.application && (
          <b>
            (
            {event.detail.everyMicros
              ? t.changes.repeats(duration(Number(event.detail.everyMicros)), count(event.count))
              : t.overview.times(count(event.count))}
            )
          </b>
        )}{' '}
        {event.topic && <TopicName name={event.topic} />} {event.group && <GroupName name={event.group} />}{' '}
        {(event.client || event.addr) && <span className="dim mono">{event.client || event.addr}</span>}
        {event.kind === 'reset' && <ResetOffsets detail={event.detail} />}
        {isNodeEvent(event) && <span className="dim mono">{event.node}</span>}
      </span>
    </li>
  )
}
