// The overview's lists: lagging groups, topics without consumers and recent events.
import { useState } from 'react'
import type { Group, Happening, Overview } from '../../api/types'
import { useT } from '../../i18n'
import { behindOf, unreadOf } from '../../lib/behind'
import { count, duration } from '../../lib/format'
import { Keys, Offsets } from '../../parts/changes'
import { Age, Go, GroupName, Swatch, Time, TopicName } from '../../parts/small'

export function GroupState({ group }: { group: Group }) {
  const t = useT()
  if (group.online) return <span className="tag ok">✓ {t.groups.online}</span>
  return <span className={group.lagMessages ? 'tag bad' : 'tag'}>{group.lagMessages ? '✕' : '○'} {t.groups.offline}</span>
}

export function Worst({ overview }: { overview: Overview }) {
  const t = useT()
  const behind = behindOf(overview)
  return (
    <section data-test="behind">
      <div className="sect-head">
        <h2>{t.overview.needs}</h2>
        <Go to="/groups" search={{ state: behind.length ? 'behind' : undefined }} className="dim">{t.overview.ofGroups(count(behind.length), count(overview.groups))}</Go>
      </div>
      {behind.length === 0 && <p className="dim">✓ {t.overview.needsNone}</p>}
      <ul className="list">
        {behind.map((g) => (
          <li key={g.name}>
            <span className="cut" style={{ width: 180, flex: '0 1 180px' }}><GroupName name={g.name} /></span>
            <GroupState group={g} />
            {!g.subscriptionsConsistent && <span className="tag warn">! {t.groups.subscriptions} {t.groups.differ}</span>}
            <span className="grow" />
            <b className="nowrap">{count(g.lagMessages)}</b>
            <span className="dim nowrap num" style={{ minWidth: 96 }}>{g.oldestWaitingAt > 0 && <Age ms={g.oldestWaitingAt} />}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}

export function Unread({ overview }: { overview: Overview }) {
  const t = useT()
  return (
    <section data-test="unread">
      <div className="sect-head">
        <h2>{t.overview.unreadTitle}</h2>
        <Go to="/topics" search={{ state: overview.unread.length ? 'unread' : undefined }} className="dim">{t.overview.ofTopics(count(unreadOf(overview)), count(overview.topics))}</Go>
      </div>
      {overview.unread.length === 0 ? <p className="dim">✓ {t.overview.unreadNone}</p> : <p className="dim" style={{ margin: '0 0 4px', fontSize: 13 }}>{t.overview.unreadText}</p>}
      <ul className="list">
        {overview.unread.map((name) => (
          <li key={name}>
            <Swatch name={name} /> <span className="cut"><TopicName name={name} /></span>
          </li>
        ))}
      </ul>
    </section>
  )
}

const tones: Record<string, string> = { alarm: 'bad', 'alarm-over': 'ok', 'flush-stall': 'warn', 'clock-jump': 'warn', refusal: 'warn', throttle: 'warn', retention: 'warn', reset: 'warn', 'leader-change': 'warn', 'node-silent': 'bad', 'node-heard': 'ok', 'held-up': 'warn', 'trail-cut': 'warn', 'log-damaged': 'bad', 'log-failed': 'bad', 'timer-lost': 'bad', 'deleted-unread': 'bad', 'retention-held': 'warn', 'store-away': 'warn', 'log-repaired': 'ok' }

/**
 * Filters out leader-change events that only report that a replica became a follower or briefly had
 * no leader. Every replica logs those.
 */
export const worthTelling = (h: Happening) => !(h.kind === 'leader-change' && (h.detail.state === 'follows' || h.detail.state === 'nobody'))

/** Reports whether an event concerns a single node that its text does not name. */
const ofNode = (h: Happening) => h.kind in tones && !h.kind.startsWith('node-') && !h.topic && !h.group && !h.client && !h.addr && h.kind !== 'leader-change'

/** Links to the alert, or to the alert list if the event combines several. */
function AlarmLink({ h }: { h: Happening }) {
  const { alarm, where } = h.detail
  return <Go to={alarm ? '/alerts/$id' : '/alerts'} params={alarm ? { id: alarm } : undefined}>{h.text}{where && ` (${where})`}</Go>
}

export function HappeningLine({ h }: { h: Happening }) {
  const t = useT()
  return (
    <li>
      <span className="dim mono" style={{ minWidth: 60 }}><Time ms={h.atMicros / 1000} /></span>
      <span className={'tag ' + (tones[h.kind] ?? '')}>{t.kinds[h.kind] ?? h.kind}</span>
      <span className="grow intext" style={{ overflowWrap: 'anywhere' }}>
        {h.kind.startsWith('alarm') ? <AlarmLink h={h} /> : h.text}{h.kind === 'refusal' && <Keys detail={h.detail} />} {h.count > 1 && <b>({h.detail.everyMicros ? t.changes.repeats(duration(Number(h.detail.everyMicros)), count(h.count)) : t.overview.times(count(h.count))})</b>} {h.topic && <TopicName name={h.topic} />} {h.group && <GroupName name={h.group} />}{' '}
        {(h.client || h.addr) && <span className="dim mono">{h.client || h.addr}</span>}
        {h.kind === 'reset' && <Offsets detail={h.detail} />}
        {ofNode(h) && <span className="dim mono">{h.node}</span>}
      </span>
    </li>
  )
}

const few = 12

export function Happened({ overview }: { overview: Overview }) {
  const t = useT()
  const [all, setAll] = useState(false)
  return (
    <section>
      <div className="sect-head">
        <h2>{t.overview.happened}</h2>
      </div>
      {overview.answer === 'failed' && <p className="bad">✕ {t.life.answers.failed}: {overview.reason}</p>}
      {overview.answer !== 'failed' && overview.happened.length === 0 && <p className="dim">{overview.reason || t.overview.happenedNone}</p>}
      <ul className="list">
        {overview.happened.slice(0, all ? undefined : few).map((h, i) => (
          <HappeningLine key={i} h={h} />
        ))}
      </ul>
      {!all && overview.happened.length > few && <button type="button" className="act quiet" onClick={() => setAll(true)}>{t.more}</button>}
    </section>
  )
}
