// /messages/$id: the lifecycle of one message.
import { useParams } from '@tanstack/react-router'
import { useMemo } from 'react'
import { useLifecycle } from '../../api/queries'
import type { MessageLifecycle } from '../../api/types'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { buildModel, copiesOf } from '../../lib/waterfall/model'
import { StatusMessage, Loaded } from '../../components/states'
import { Tabs } from '../../components/panel'
import { AppLink } from '../../components/inline'
import { MessageActions } from './actions'
import { BodyTab, PropertiesTab } from './body'
import { HandlerTab } from './handler'
import { Header } from './header'
import { JsonTab } from './json'
import { LineageTab } from './lineage'
import { RecordsTab } from './records'
import { StepPanel } from './step-panel'
import { StepsTab } from './steps'
import { Timeline } from './timeline'
import { Verdicts } from './verdicts'

export function MessagePage() {
  const { id } = useParams({ strict: false }) as { id: string }
  const query = useLifecycle(id)
  return (
    <Loaded query={query}>
      {(lifecycle) => <Lifecycle key={id} id={id} lifecycle={lifecycle} refetch={() => void query.refetch()} />}
    </Loaded>
  )
}

function Lifecycle({ id, lifecycle, refetch }: { id: string; lifecycle: MessageLifecycle; refetch: () => void }) {
  if (copiesOf(lifecycle).length === 0) return <MessageNotFound id={id} lifecycle={lifecycle} refetch={refetch} />
  return <MessageDetail id={id} lifecycle={lifecycle} />
}

function MessageNotFound({ id, lifecycle, refetch }: { id: string; lifecycle: MessageLifecycle; refetch: () => void }) {
  const t = useT()
  const a = lifecycle.life.answer
  const failed = a === 'failed'
  const title = failed
    ? t.lifecycle.results.failed
    : a === 'not-recorded'
      ? t.lifecycle.results['not-recorded']
      : t.lifecycle.results.nothing
  const text = failed
    ? ''
    : a === 'not-recorded'
      ? t.lifecycle.results.notRecordedText
      : t.lifecycle.results.nothingText
  const actions = (
    <>
      <button type="button" className="act" onClick={refetch}>
        {t.retry}
      </button>
      <AppLink to="/messages" className="act" search={{ tab: 'key', key: id }}>
        {t.suggestions.key(id)}
      </AppLink>
    </>
  )
  return (
    <StatusMessage tone={failed ? 'bad' : 'none'} title={title} actions={actions}>
      <p className="mono">{id}</p>
      <p>
        {text} {lifecycle.life.reason}
      </p>
    </StatusMessage>
  )
}

const tabIds = ['timeline', 'steps', 'handler', 'lineage', 'body', 'properties', 'records', 'json'] as const

function MessageDetail({ id, lifecycle }: { id: string; lifecycle: MessageLifecycle }) {
  const t = useT()
  const [params, set] = useUrl()
  const model = useMemo(() => buildModel(lifecycle), [lifecycle])
  const tab = tabIds.find((x) => x === params.tab) ?? 'timeline'
  const item = model.lanes.flatMap((l) => l.items).find((i) => i.id === params.event)
  const copies = copiesOf(lifecycle)
  return (
    <div className="split" style={{ minHeight: '100%' }}>
      <div className="grow">
        <Header lifecycle={lifecycle} actions={<MessageActions id={id} lifecycle={lifecycle} />} />
        <Verdicts lifecycle={lifecycle} />
        <Tabs
          tabs={tabIds.map((x) => ({ id: x, label: t.lifecycle.tabs[x] }))}
          value={tab}
          label={t.lifecycle.title}
          onChange={(x) => set({ tab: x === 'timeline' ? undefined : x })}
        />
        {tab === 'timeline' && <Timeline lifecycle={lifecycle} model={model} />}
        {tab === 'steps' && <StepsTab lifecycle={lifecycle} model={model} />}
        {tab === 'handler' && <HandlerTab lifecycle={lifecycle} />}
        {tab === 'lineage' && <LineageTab lifecycle={lifecycle} />}
        {tab === 'body' && <BodyTab id={id} copies={copies} />}
        {tab === 'properties' && <PropertiesTab id={id} copies={copies} />}
        {tab === 'records' && <RecordsTab lifecycle={lifecycle} />}
        {tab === 'json' && <JsonTab lifecycle={lifecycle} />}
      </div>
      {item && <StepPanel item={item} zero={model.from} close={() => set({ event: undefined })} />}
    </div>
  )
}
