// The tab with the applications' own reports about each call of their handlers.
import type { Attempt, HandlerError, MessageLifecycle } from '../../api/types'
import { useT } from '../../i18n'
import { duration } from '../../lib/format'
import { StatusMessage } from '../../components/states'
import { AppLink, CodeBlock, GroupName, Time } from '../../components/inline'

export function HandlerTab({ lifecycle }: { lifecycle: MessageLifecycle }) {
  const w = useT().handlers
  const attempts = lifecycle.life.attempts ?? []
  if (lifecycle.life.attemptsFailed) return <StatusMessage tone="bad" title={w.failed} />
  if (attempts.length === 0)
    return (
      <StatusMessage tone="none" title={w.none}>
        <p>{w.noneText}</p>
      </StatusMessage>
    )
  const newest = attempts.findLast((a) => a.errors.length > 0)
  return (
    <div className="pad" data-test="attempts">
      <p className="dim">{w.about}</p>
      {attempts.toReversed().map((a, i) => (
        <AttemptView key={i} attempt={a} open={a === newest} />
      ))}
    </div>
  )
}

function AttemptView({ attempt: a, open }: { attempt: Attempt; open: boolean }) {
  const w = useT().handlers
  const facts = [
    a.number ? w.attempt(a.number) : a.groups.length > 1 ? w.eitherGroup : w.unknownAttempt,
    a.withoutSpan ? w.withoutSpan : duration(a.durationMicros),
    `${a.service} ${a.version}`.trim(),
    a.host,
    a.call && w.slowestCall(a.call, duration(a.callMicros)),
    a.reportedBy && w.reportedBy(a.reportedBy),
  ]
  return (
    <section className="attempt" data-test="attempt">
      <div className="row wrap intext" style={{ alignItems: 'baseline' }}>
        {a.groups.map((g) => (
          <b key={g}>
            <GroupName name={g} />
          </b>
        ))}
        <Time ms={a.atMicros / 1000} precision="ms" />
        <span className="dim">{facts.filter(Boolean).join(' · ')}</span>
        {a.acknowledged && a.errors.length > 0 && <span className="tag warn">{w.acknowledged}</span>}
        {a.traceUrl && (
          <a href={a.traceUrl} target="_blank" rel="noreferrer">
            {w.openTrace}
          </a>
        )}
      </div>
      {a.errors.length === 0 && <div className="dim">{w.noError}</div>}
      {a.errors.map((e, i) => (
        <ErrorView key={e.id} error={e} topic={a.topic} open={open && i === 0} />
      ))}
    </section>
  )
}

function ErrorView({ error: e, topic, open }: { error: HandlerError; topic: string; open: boolean }) {
  const w = useT().handlers
  const message = e.masked ? w.masked : e.message
  return (
    <div data-test="handler-error">
      <div className="bad error-text">{[e.type, message].filter(Boolean).join(': ') || e.detail}</div>
      {e.detail && (e.type || message) && <div className="mono error-text">{e.detail}</div>}
      <div className="dim intext">
        {[w.sources[e.source], e.place].filter(Boolean).join(' · ')} ·{' '}
        <AppLink to="/messages" search={{ topic, error: e.id, last: '24h' }}>
          {w.sameError}
        </AppLink>
      </div>
      {e.stack && (
        <details open={open}>
          <summary>{w.stack}</summary>
          <CodeBlock text={e.stack} label={w.stack} />
        </details>
      )}
    </div>
  )
}
