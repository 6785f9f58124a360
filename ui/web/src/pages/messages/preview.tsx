// The side panel for a message: its details and delivery status.
import type { ReactNode } from 'react'
import type { Message } from '../../api/types'
import { useLifecycle } from '../../api/queries'
import { useT } from '../../i18n'
import { isPending, userTopic } from '../../lib/copies'
import { bytes, count } from '../../lib/format'
import { Fact, ErrorState } from '../../components/states'
import { Panel } from '../../components/panel'
import { CopyButton, AppLink, TimeAge, TopicName } from '../../components/inline'
import { Keys } from '../message/header'
import { Verdicts } from '../message/verdicts'

export function Preview({ message: m, close, actions }: { message: Message; close: () => void; actions?: ReactNode }) {
  const t = useT()
  const lifecycle = useLifecycle(m.id)
  const buttons = (
    <>
      {actions}
      <AppLink to="/messages/$id" params={{ id: m.id }} className="act">
        {t.messages.viewLifecycle} <kbd>Enter</kbd>
      </AppLink>
    </>
  )
  return (
    <Panel title={t.messages.preview} close={close} actions={buttons}>
      <dl className="facts">
        <Fact
          name={t.messages.columns.id}
          value={
            <>
              <span className="mono">{m.id}</span>
              <CopyButton text={m.id} label={t.messages.id} />
            </>
          }
        />
        <Fact name={t.messages.columns.topic} value={<TopicName name={userTopic(m)} />} />
        <Fact name={t.messages.columns.tag} value={m.tag} />
        <Fact
          name={t.messages.columns.keys}
          value={
            m.keys.length ? (
              <span className="row wrap">
                <Keys keys={m.keys} bare />
              </span>
            ) : undefined
          }
        />
        <Fact name={t.messages.columns.time} value={<TimeAge ms={m.appendedMicros / 1000} />} />
        <Fact name={t.messages.columns.size} value={`${bytes(m.bodyBytes)} (${count(m.bodyBytes)} B)`} />
        <Fact
          name={t.messages.columns.queue}
          value={isPending(m) ? count(m.realQueueId) : `${m.queueId} : ${count(m.queueOffset)}`}
        />
        <Fact name={t.messages.columns.producer} value={m.producerGroup} />
        <Fact
          name={t.messages.columns.client}
          value={
            m.producerClient && (
              <span className="mono">
                {m.producerClient} {m.language} {m.version}
              </span>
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
