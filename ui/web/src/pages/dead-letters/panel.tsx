// The side panel for a dead letter: its details and delivery status.
import type { ReactNode } from 'react'
import { useLifecycle } from '../../api/queries'
import type { DeadLetter } from '../../api/types'
import { useT } from '../../i18n'
import { bytes, count } from '../../lib/format'
import { ErrorState, Fact } from '../../components/states'
import { Panel } from '../../components/panel'
import { AppLink, CopyButton, TimeAge, TopicName } from '../../components/inline'
import { Verdicts } from '../message/verdicts'
import { lifecycleId, reasonOf } from './fields'

export function DeadLetterPanel({
  letter: d,
  close,
  actions,
}: {
  letter: DeadLetter
  close: () => void
  actions: ReactNode
}) {
  const t = useT()
  const id = lifecycleId(d)
  const lifecycle = useLifecycle(id)
  const buttons = (
    <>
      {actions}
      <AppLink to="/messages/$id" params={{ id }} className="act">
        {t.messages.viewLifecycle} <kbd>Enter</kbd>
      </AppLink>
    </>
  )
  return (
    <Panel title={t.deadLetters.deadLetter} close={close} actions={buttons}>
      <dl className="facts">
        <Fact
          name={t.messages.columns.id}
          value={
            <>
              <span className="mono">{id}</span>
              <CopyButton text={id} label={t.messages.id} />
            </>
          }
        />
        <Fact name={t.deadLetters.topic} value={<TopicName name={d.topic} />} />
        <Fact name={t.messages.columns.tag} value={d.tags} />
        <Fact name={t.messages.columns.keys} value={d.keys} mono />
        {d.businessId?.value && <Fact name={d.businessId.field} value={d.businessId.value} mono />}
        <Fact name={t.deadLetters.deadLetteredAt} value={<TimeAge ms={d.storedAt} />} />
        <Fact name={t.deadLetters.attempts} value={count(d.attempts)} />
        <Fact name={t.deadLetters.reason} value={reasonOf(d, t.deadLetters).long} />
        <Fact name={t.deadLetters.sentAt} value={<TimeAge ms={d.bornAt} />} />
        <Fact name={t.messages.columns.size} value={`${bytes(d.bytes)} (${count(d.bytes)} B)`} />
        <Fact name={t.deadLetters.position} value={`${d.broker} : ${count(d.offset)}`} />
        <Fact
          name={t.deadLetters.resentAt}
          value={
            d.resentAt ? (
              <>
                <TimeAge ms={d.resentAt} /> {d.resentBy && t.deadLetters.resentBy(d.resentBy)}
                {d.resentChange && <div>{t.deadLetters.changed(d.resentChange)}</div>}
              </>
            ) : (
              t.deadLetters.notResent
            )
          }
        />
      </dl>
      <h2 style={{ margin: '18px 0 6px' }}>{t.lifecycle.verdicts}</h2>
      {lifecycle.data ? (
        <Verdicts lifecycle={lifecycle.data} />
      ) : lifecycle.error ? (
        <ErrorState error={lifecycle.error} retry={() => void lifecycle.refetch()} />
      ) : (
        <span className="dim">{t.loading} …</span>
      )}
    </Panel>
  )
}
