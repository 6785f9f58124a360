// A message's verdict for each consumer group, with expandable evidence.
import { Fragment, useState } from 'react'
import type { MessageLifecycle, Verdict } from '../../api/types'
import { useT } from '../../i18n'
import { AppLink, GroupName, Time } from '../../components/inline'
import { toneOf } from './labels'

export function Verdicts({ lifecycle }: { lifecycle: MessageLifecycle }) {
  const t = useT()
  const unsubscribed = lifecycle.verdicts.filter((v) => v.state === 'not-subscribed')
  const subscribed = lifecycle.verdicts.filter((v) => v.state !== 'not-subscribed')
  const omitted = lifecycle.gaps.find((g) => g.code === 'omitted')
  const hidden = lifecycle.gaps.some((g) => g.code === 'hidden-groups')
  if (lifecycle.verdicts.length === 0)
    return (
      <p className="dim verdicts" data-test="verdicts">
        {omitted?.text ?? (hidden ? t.teams.hiddenVerdicts : t.lifecycle.noVerdicts)}
      </p>
    )
  return (
    <ul className="list verdicts" data-test="verdicts">
      {lifecycle.sends.map((s) => (
        <Fragment key={s.number}>
          {lifecycle.sends.length > 1 && (
            <li className="dim" data-test="send">
              {s.text}
            </li>
          )}
          {subscribed
            .filter((v) => v.send === s.number)
            .map((v) => (
              <VerdictLine key={v.group} verdict={v} id={lifecycle.life.messages[0]?.id} />
            ))}
        </Fragment>
      ))}
      {unsubscribed.length > 0 && <UnsubscribedGroups verdicts={unsubscribed} />}
    </ul>
  )
}

function VerdictLine({ verdict: v, id }: { verdict: Verdict; id?: string }) {
  const t = useT()
  const [open, setOpen] = useState(false)
  const { tone, sign } = toneOf(v)
  return (
    <li className="col">
      <span className="row verdict" style={{ alignItems: 'baseline' }}>
        <span className={tone} aria-hidden="true" style={{ width: 14 }}>
          {sign}
        </span>
        <b className="cut" style={{ maxWidth: 200, flex: 'none' }}>
          <GroupName name={v.group} />
        </b>
        <span className={tone === 'ok' ? '' : tone} style={{ overflowWrap: 'anywhere' }}>
          {v.text}
        </span>
        {v.attempts > 1 && <span className="tag warn">↻ {t.lifecycle.deliveries(v.attempts)}</span>}
        <button type="button" className="act quiet why" aria-expanded={open} onClick={() => setOpen(!open)}>
          {t.lifecycle.showEvidence}
        </button>
      </span>
      <VerdictDetails verdict={v} id={id} />
      {open && <EvidenceList verdict={v} />}
    </li>
  )
}

const maxRepeats = 5

/** Shows the handler's reports, the latest redeliveries with their causes, and the next step. id is the message's. */
export function VerdictDetails({ verdict: v, id }: { verdict: Verdict; id?: string }) {
  const t = useT()
  if (v.repeats.length === 0 && !v.next && !v.reports) return null
  return (
    <div className="dim" style={{ paddingLeft: 22, overflowWrap: 'anywhere' }}>
      {v.reports?.map((r, i) => (
        <div key={i} className="reported intext" data-test="reported">
          {r.text}{' '}
          {r.code === 'error-history' ? (
            <AppLink to="/dlq/$group" params={{ group: v.group }} search={{ error: r.values.errorId }}>
              {t.handlers.filterAndExport}
            </AppLink>
          ) : (
            id && (
              <AppLink to="/messages/$id" params={{ id }} search={{ tab: 'handler' }}>
                {t.handlers.details}
              </AppLink>
            )
          )}
        </div>
      ))}
      {v.repeats.slice(-maxRepeats).map((r, i) => (
        <div key={i} data-test="repeat">
          <span aria-hidden="true">↻</span> {r.atMicros > 0 && <Time ms={r.atMicros / 1000} precision="ms" />} {r.text}
        </div>
      ))}
      {v.next && (
        <div data-test="next">
          <span aria-hidden="true">→</span> {v.next}
        </div>
      )}
    </div>
  )
}

export function EvidenceList({ verdict }: { verdict: Verdict }) {
  const t = useT()
  return (
    <ul className="evidence" aria-label={t.lifecycle.evidence}>
      {verdict.evidence.map((e, i) => (
        <li key={i}>
          <span className="dim mono">
            {e.atMicros ? <Time ms={e.atMicros / 1000} precision="ms" /> : t.lifecycle.noEvidenceTime}
          </span>
          <span>{e.text}</span>
        </li>
      ))}
    </ul>
  )
}

const maxNamed = 6

function UnsubscribedGroups({ verdicts }: { verdicts: Verdict[] }) {
  const t = useT()
  const [all, setAll] = useState(false)
  const shown = all ? verdicts : verdicts.slice(0, maxNamed)
  return (
    <li className="dim intext">
      <span aria-hidden="true" style={{ width: 14 }}>
        –
      </span>
      <span>
        {t.lifecycle.notSubscribed}:{' '}
        {shown.map((v, i) => (
          <span key={v.group}>
            {i > 0 && ', '}
            <GroupName name={v.group} />
          </span>
        ))}{' '}
        {verdicts.length > maxNamed && (
          <button type="button" className="act quiet" onClick={() => setAll(!all)}>
            {all ? t.lifecycle.collapse : `+ ${verdicts.length - maxNamed}`}
          </button>
        )}
      </span>
    </li>
  )
}
