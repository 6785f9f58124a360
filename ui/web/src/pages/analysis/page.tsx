// /analysis: compares a set of messages with the rest, and shows a heat map for selecting them.
import { micros, useComparison, useHeatMap } from '../../api/analysis'
import { path, type Params } from '../../api/client'
import type { Comparison, HeatMap } from '../../api/types'
import { copy } from '../../app/say'
import { useRange, useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { apiCall, cli } from '../../lib/cli'
import { count, duration } from '../../lib/format'
import { boxText, parseBox, type Box } from '../../lib/heat'
import { Answer, Incomplete, Loaded } from '../../parts/answer'
import { Choice } from '../../parts/filters'
import { Value } from '../messages/filters'
import { Findings, RestsOn } from './findings'
import { Heat } from './heat'

const sets = ['retried', 'dead', 'late', 'slow', 'filtered', 'duplicated', 'all']
const metrics = ['total', 'wait', 'hold', 'store']
const leastMessages = 50

function useAsk(): { ask: Params; heat: Params; box?: Box } {
  const [p] = useUrl()
  const metric = metrics.includes(p.metric ?? '') ? p.metric : 'total'
  const box = parseBox(p.box)
  const heat = { topic: p.topic, group: p.group, metric }
  const matching = p.tag || p.key || p.producerGroup || p.client
  if (box) return { heat, box, ask: { ...heat, set: 'box', boxFrom: box.from, boxTo: box.to, least: box.least, most: box.most } }
  const set = matching ? 'matching' : sets.includes(p.set ?? '') ? p.set : 'retried'
  const ask = { topic: p.topic, group: p.group, set, against: set === 'all' ? 'earlier' : p.against, tag: p.tag, key: p.key, producerGroup: p.producerGroup, client: p.client }
  return { heat, ask }
}

export function AnalysisPage() {
  const t = useT()
  const w = t.analysis
  const [params, set] = useUrl()
  const { range } = useRange()
  const { ask, heat, box } = useAsk()
  const comparison = useComparison(range, ask)
  const map = useHeatMap(range, heat)
  const names = { topic: w.anyTopic, group: w.anyGroup }
  const choose = (b: Box) => {
    const { from, to } = map.data ? { from: map.data.fromMicros, to: map.data.fromMicros + map.data.columns * map.data.widthMicros } : micros(range)
    // Make the range absolute so that the selection does not drift.
    set({ box: boxText(b), last: undefined, from: String(Math.floor(from / 1000)), to: String(Math.ceil(to / 1000)) }, false)
  }
  return (
    <>
      <div className="head">
        <h1>{w.title}</h1>
        <span className="say">{w.question}</span>
        <Copies ask={ask} />
      </div>
      <div className="strip">
        {(['topic', 'group'] as const).map((name) => (
          <Value key={name} name={name} first={params[name] ?? ''} width={200} autoFocus={false} placeholder={names[name]} done={(v) => v !== (params[name] ?? '') && set({ [name]: v || undefined, box: undefined }, false)} />
        ))}
        <div className="row wrap" role="group" aria-label={w.whichSet} style={{ gap: 4 }}>
          {sets.map((id) => (
            <button key={id} type="button" className="act" data-test={`set-${id}`} aria-pressed={ask.set === id} onClick={() => set({ set: id, box: undefined, tag: undefined, key: undefined, producerGroup: undefined, client: undefined }, false)}>{w.sets[id]}</button>
          ))}
        </div>
        {(box || ask.set === 'matching') && (
          <span className="chip">
            <span>{box ? w.boxIs(duration(box.least), duration(box.most)) : `${w.sets.matching}: ${[params.tag, params.key, params.producerGroup, params.client].filter(Boolean).join(' · ')}`}</span>
            <button type="button" aria-label={t.removeFilter(w.sets[String(ask.set)])} onClick={() => set({ box: undefined, tag: undefined, key: undefined, producerGroup: undefined, client: undefined }, false)}>×</button>
          </span>
        )}
        {!box && ask.set !== 'all' && <Choice name="against" standard="rest" label={w.against} options={['rest', 'earlier'].map((id) => ({ id, label: `${w.against} ${w.againsts[id]}` }))} />}
      </div>
      <div style={{ opacity: comparison.isPlaceholderData ? 0.55 : 1 }} aria-busy={comparison.isFetching}>
        <Loaded query={comparison} rows={4}>{(c) => <Compared comparison={c} />}</Loaded>
      </div>
      {comparison.data?.answer === 'found' && (
        <>
          <div className="strip" style={{ paddingTop: 8 }}>
            <h2>{w.heat}</h2>
            <Choice name="metric" standard="total" label={w.metric} options={metrics.map((id) => ({ id, label: w.metrics[id] }))} />
          </div>
          <Loaded query={map} rows={6}>{(m) => <Mapped map={m} box={box} choose={choose} />}</Loaded>
        </>
      )}
    </>
  )
}

function Copies({ ask }: { ask: Params }) {
  const t = useT()
  const { range } = useRange()
  const flags = () => {
    const { from, to } = micros(range)
    const iso = (at: number) => new Date(at / 1000).toISOString()
    const text = (name: string) => (ask[name] === undefined ? undefined : String(ask[name]))
    return { topic: text('topic'), group: text('group'), against: text('against'), tag: text('tag'), key: text('key'), 'producer-group': text('producerGroup'), client: text('client'), from: iso(from), to: iso(to) }
  }
  return (
    <span className="acts">
      <button type="button" className="act quiet" onClick={() => void copy(apiCall(path('/compare', { ...micros(range), ...ask }), location.origin), t.life.apiNote)}>{t.asApi}</button>
      {ask.set !== 'box' && <button type="button" className="act quiet" onClick={() => void copy(cli(['compare', String(ask.set)], flags(), location.origin), t.life.cliNote)}>{t.asCli}</button>}
    </span>
  )
}

function Compared({ comparison: c }: { comparison: Comparison }) {
  const w = useT().analysis
  if (c.answer !== 'found') return <Unknown answer={c.answer} reason={c.reason} />
  return (
    <>
      <p data-test="answer" role="status" style={{ margin: '6px var(--gutter) 12px', fontSize: 17, lineHeight: '24px', fontWeight: 600, maxWidth: 900, overflowWrap: 'anywhere' }}>{c.text}</p>
      <Incomplete coverage={c.coverage} />
      {c.findings.length > 0 ? <Findings comparison={c} /> : <p style={{ margin: '0 var(--gutter) 8px', maxWidth: 900 }}>{c.chosenFound === 0 ? w.noneOfSetText(count(c.othersFound)) : c.outcome === 'too-few' ? w.tooFewText(leastMessages) : w.alikeText}</p>}
      <RestsOn comparison={c} />
    </>
  )
}

function Unknown({ answer, reason }: { answer: string; reason: string }) {
  const w = useT().analysis
  if (answer === 'failed') return <Answer tone="bad" title={w.failed}><p>{reason}</p></Answer>
  if (answer === 'not-recorded') return <Answer tone="none" title={w.notRecorded}><p>{reason}</p></Answer>
  return <Answer title={w.nothing} />
}

function Mapped({ map: m, box, choose }: { map: HeatMap; box?: Box; choose: (b: Box) => void }) {
  const w = useT().analysis
  if (m.answer !== 'found') return <Unknown answer={m.answer} reason={m.reason} />
  if (m.cells.length === 0) return <p className="pad dim">{w.heatNone}. {m.messagesUnknown > 0 && w.unknown(count(m.messagesUnknown))}</p>
  return (
    <>
      <Heat map={m} from={m.fromMicros} to={m.fromMicros + m.columns * m.widthMicros} box={box} choose={choose} />
      <p className="dim" style={{ margin: '2px var(--gutter) 20px', fontSize: 12, maxWidth: 900 }}>
        {m.messagesUnknown > 0 && w.unknown(count(m.messagesUnknown))} {(m.metric === 'hold' || m.metric === 'total') && w.commits} {m.looked.share < 1 && w.sampled(count(m.looked.messages), count(m.looked.messagesStored), m.looked.moments)}
      </p>
    </>
  )
}
