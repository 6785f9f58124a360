// The sentence above a waterfall, with its next step.
import type { ReactNode } from 'react'
import type { UnreachedStep, Verdict } from '../../api/types'
import { useT, type Dictionary } from '../../i18n'
import { count } from '../../lib/format'
import type { Answer, Found } from '../../lib/waterfall/answer'
import { PageLink } from '../../components/findings'
import { GroupName, TopicName } from '../../components/inline'
import { toneOf, type Tone } from '../message/labels'
import { Reports } from '../message/verdicts'

type Props = { answer: Answer; nobody: string; unreached?: UnreachedStep[] }

/** A step that the key has missed comes first, and replaces a headline that only says who has consumed it. */
export function AnswerLine({ answer, nobody, unreached = [] }: Props): ReactNode {
  const missed = unreached.filter((u) => u.state === 'missed')
  const others = unreached.filter((u) => u.state !== 'missed' && u.state !== 'optional')
  const isAllConsumed = answer.kind === 'finished' && answer.held.length === 0 && !answer.partial
  return (
    <>
      {missed.map((u) => (
        <Sentence key={u.page} tone="warn" sign="!" below={<PageLink page={u.page} className="act" />}>
          {u.text}
        </Sentence>
      ))}
      {!(missed.length > 0 && isAllConsumed) && <Outcome answer={answer} nobody={nobody} />}
      <StepNotes steps={others} />
    </>
  )
}

/** The steps that only a share of the keys takes. Their absence is normal, so they belong below the waterfall. */
export function OptionalSteps({ unreached = [] }: Pick<Props, 'unreached'>): ReactNode {
  return <StepNotes steps={unreached.filter((u) => u.state === 'optional')} />
}

function StepNotes({ steps }: { steps: UnreachedStep[] }): ReactNode {
  if (steps.length === 0) return null
  return (
    <ul className="wf-notes dim" data-test="unreached">
      {steps.map((u) => (
        <li key={u.page}>
          ○ {u.text} <PageLink page={u.page} />
        </li>
      ))}
    </ul>
  )
}

/** `nobody` is the text for messages on which no consumer group has a verdict. */
function Outcome({ answer, nobody }: Props): ReactNode {
  const t = useT()
  const w = t.waterfall
  if (answer.kind === 'verdict') return <UrgentVerdict verdict={answer.verdict} />
  if (answer.kind === 'rejected')
    return (
      <Sentence tone="bad" sign="✕">
        <TopicName name={answer.entry.topic} /> {w.rejectedSend}
        {w.colon(answer.entry.text)}
      </Sentence>
    )
  const { consumed, filtered, held, unchecked, partial } = answer
  const names = (groups: string[]): string => w.names(groups.slice(0, maxNamed), groups.length - maxNamed)
  const parts = [
    consumed.length > 0 && w.consumedBy(names(consumed)),
    filtered.length > 0 && w.filteredBy(names(filtered)),
    held.length > 0 && describeHeld(held[0], consumed.length + filtered.length > 0, t),
    held.length > 1 && w.moreHeld(count(held.length - 1)),
    unchecked > 0 && w.uncheckedMessages(count(unchecked)),
  ].filter((part) => part !== false)
  if (partial && parts.length > 0) parts.push(w.otherGroupsUnknown)
  const succeeded = consumed.length > 0 && unchecked === 0 && !partial
  const mark = succeeded ? { tone: 'ok' as Tone, sign: '✓' } : held[0] ? toneOf(held[0].verdict) : undefined
  return (
    <Sentence tone={mark?.tone ?? 'none'} sign={mark?.sign ?? (partial || unchecked > 0 ? '?' : '○')}>
      <span className="wf-summary">{w.join(parts) || nobody}</span>
    </Sentence>
  )
}

const maxNamed = 6

/** Names the message's topic if the sentence is about other messages too. */
const describeHeld = ({ entry, verdict }: Found, amongOthers: boolean, t: Dictionary): string =>
  amongOthers ? entry.topic + t.waterfall.colon(verdict.text) : verdict.text

function UrgentVerdict({ verdict: v }: { verdict: Verdict }): ReactNode {
  const t = useT()
  const mark = v.state === 'consumed' ? { tone: 'warn' as Tone, sign: '!' } : toneOf(v)
  return (
    <Sentence {...mark} below={<Reports verdict={v} />}>
      <GroupName name={v.group} />
      {t.waterfall.colon(v.text)}
    </Sentence>
  )
}

type SentenceProps = { tone: Tone; sign: string; children: ReactNode; below?: ReactNode }

function Sentence({ tone, sign, children, below }: SentenceProps): ReactNode {
  return (
    <div className="wf-answer" data-test="answer" data-tone={tone}>
      <span className={tone} aria-hidden="true">
        {sign}
      </span>
      <div>
        <h2 className="intext">{children}</h2>
        {below}
      </div>
    </div>
  )
}
