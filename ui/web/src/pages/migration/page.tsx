// /migration: where each topic's sends go, and the steps of a migration from Apache RocketMQ.
import { useState, type ReactNode } from 'react'
import { useMigration, type Migration } from '../../api/migration'
import { ActionButton } from '../../components/dialog'
import { Loaded } from '../../components/states'
import { TextField } from '../../components/text-field'
import { useT } from '../../i18n'
import { Section } from '../cluster/section'
import { Note, Topics } from './plan'
import { StepDialog, type Request, type StepName } from './step-dialog'

export function MigrationPage(): ReactNode {
  const t = useT()
  const w = t.migration
  const query = useMigration()
  const [request, setRequest] = useState<Request>()
  const m = query.data
  const steps: StepName[] = m?.joined ? ['check', 'join', 'carry', 'finish', 'leave'] : ['check', 'join']
  return (
    <>
      <div className="head">
        <h1>{t.pages.migration}</h1>
        <span className="say dim">{m?.joined ? w.from(m.cluster, m.nameServers) : w.intro}</span>
        <span className="acts">
          {steps.map((step) => (
            <ActionButton key={step} test={step} primary={step === nextStep(m)} onClick={() => setRequest({ step })}>
              {step === 'join' && m?.joined ? w.connection : w.steps[step]}
            </ActionButton>
          ))}
        </span>
      </div>
      <Loaded query={query}>{(migration) => <Status migration={migration} open={setRequest} />}</Loaded>
      {request && (
        <StepDialog request={request} nameServers={m?.nameServers ?? ''} close={() => setRequest(undefined)} />
      )}
    </>
  )
}

function nextStep(m?: Migration): StepName | undefined {
  if (!m?.joined) return 'check'
  if (m.finished) return 'leave'
  if (m.summary.code !== 'all-shifted') return undefined
  return m.carry ? 'finish' : 'carry'
}

function Status({ migration: m, open }: { migration: Migration; open: (r: Request) => void }) {
  const w = useT().migration
  const [filter, setFilter] = useState('')
  return (
    <div className="cluster migration">
      <p className="sentence" data-test="summary">
        {m.summary.text}
      </p>
      {m.notes?.map((n) => (
        <Note key={n.text} note={n} />
      ))}
      {m.carry && (
        <Section title={w.carried} test="carried">
          <Note note={m.carry.note} />
        </Section>
      )}
      {m.topics.length > 0 && (
        <Section
          title={w.topics}
          test="topics"
          action={<TextField inline label={w.filter} value={filter} onChange={setFilter} />}
        >
          <Topics
            topics={m.topics.filter((k) => k.name.toLowerCase().includes(filter.trim().toLowerCase()))}
            actions={(k) =>
              (['shift', 'back'] as const).map((step) => (
                <ActionButton
                  key={step}
                  test={`${step}-${k.name}`}
                  disabled={step === 'back' && !k.share && !k.phase}
                  onClick={() => open({ step, topic: k.name })}
                >
                  {w.steps[step]}
                </ActionButton>
              ))
            }
          />
        </Section>
      )}
      {m.undo.length > 0 && (
        <Section title={w.undo} test="undo">
          <p className="dim">{w.undoText}</p>
          <pre className="mono">{m.undo.join('\n')}</pre>
        </Section>
      )}
    </div>
  )
}
