// The overview's lists: lagging groups, topics without consumers and recent events.
import { useState } from 'react'
import type { Group, TrailEvent, Overview } from '../../api/types'
import { useT } from '../../i18n'
import { laggingGroups, unconsumedTopicCount } from '../../lib/backlog'
import { displayKind } from '../../lib/changes'
import { count, duration } from '../../lib/format'
import { RejectedKeys, ResetOffsets } from '../../components/changes'
import { Age, AppLink, GroupName, Swatch, Time, TopicName } from '../../components/inline'

export function GroupState({ group }: { group: Group }) {
  const t = useT()
  if (group.pauses?.length) return <span className="tag warn">{t.controls.paused}</span>
  if (group.online) return <span className="tag ok">✓ {t.groups.online}</span>
  return (
    <span className={group.lagMessages ? 'tag bad' : 'tag'}>
      {group.lagMessages ? '✕' : '○'} {t.groups.offline}
    </span>
  )
}

export function LaggingGroups({ overview }: { overview: Overview }) {
  const t = useT()
  const behind = laggingGroups(overview)
  return (
    <section data-test="behind">
      <div className="sect-head">
        <h2>{t.overview.lagging}</h2>
        <AppLink to="/groups" search={{ state: behind.length ? 'behind' : undefined }} className="dim">
          {t.overview.ofGroups(count(behind.length), count(overview.groups))}
        </AppLink>
      </div>
      {behind.length === 0 && <p className="dim">✓ {t.overview.laggingNone}</p>}
      <ul className="list">
        {behind.map((g) => (
          <li key={g.name}>
            <span className="cut" style={{ width: 180, flex: '0 1 180px' }}>
              <GroupName name={g.name} />
            </span>
            <GroupState group={g} />
            {!g.subscriptionsConsistent && (
              <span className="tag warn">
                ! {t.groups.subscriptions} {t.groups.inconsistent}
              </span>
            )}
            <span className="grow" />
            <b className="nowrap">{count(g.lagMessages)}</b>
            <span className="dim nowrap num" style={{ minWidth: 96 }}>
              {g.oldestWaitingAt > 0 && <Age ms={g.oldestWaitingAt} />}
            </span>
          </li>
        ))}
      </ul>
    </section>
  )
}

export function UnconsumedTopics({ overview }: { overview: Overview }) {
  const t = useT()
  return (
    <section data-test="unread">
      <div className="sect-head">
        <h2>{t.overview.unconsumedTitle}</h2>
        <AppLink to="/topics" search={{ state: overview.unread.length ? 'unread' : undefined }} className="dim">
          {t.overview.ofTopics(count(unconsumedTopicCount(overview)), count(overview.topics))}
        </AppLink>
      </div>
      {overview.unread.length === 0 ? (
        <p className="dim">✓ {t.overview.unconsumedNone}</p>
      ) : (
        <p className="dim" style={{ margin: '0 0 4px', fontSize: 13 }}>
          {t.overview.unconsumedText}
        </p>
      )}
      <ul className="list">
        {overview.unread.map((name) => (
          <li key={name}>
            <Swatch name={name} />{' '}
            <span className="cut">
              <TopicName name={name} />
            </span>
          </li>
        ))}
      </ul>
    </section>
  )
}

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
        {event.count > 1 && (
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

const collapsedCount = 12

export function RecentEvents({ overview }: { overview: Overview }) {
  const t = useT()
  const [all, setAll] = useState(false)
  return (
    <section>
      <div className="sect-head">
        <h2>{t.overview.events}</h2>
      </div>
      {overview.answer === 'failed' && (
        <p className="bad">
          ✕ {t.lifecycle.results.failed}: {overview.reason}
        </p>
      )}
      {overview.answer !== 'failed' && overview.happened.length === 0 && (
        <p className="dim">{overview.reason || t.overview.noEvents}</p>
      )}
      <ul className="list">
        {overview.happened.slice(0, all ? undefined : collapsedCount).map((event, i) => (
          <EventLine key={i} event={event} />
        ))}
      </ul>
      {!all && overview.happened.length > collapsedCount && (
        <button type="button" className="act quiet" onClick={() => setAll(true)}>
          {t.more}
        </button>
      )}
    </section>
  )
}
