// /review: the problems in a past time range, and the messages they affected.
import { Menu } from '@mantine/core'
import { micros } from '../../api/analysis'
import { path } from '../../api/client'
import { useJob } from '../../api/jobs'
import { useReview, type Review, type ReviewScope } from '../../api/review'
import { useRange, useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { cli } from '../../lib/cli'
import { count, duration } from '../../lib/format'
import { CopyAs, PageActions } from '../../components/actions'
import { StatusMessage, Loaded } from '../../components/states'
import { ChoiceFilter } from '../../components/filters'
import { PastFindings } from '../../components/findings'
import { Tabs } from '../../components/panel'
import { Time } from '../../components/inline'
import { JobBar } from '../../components/job'
import { FilterInput } from '../messages/filters'
import { ReplayButton } from '../replays/dialog'
import { AffectedTable, ImpactTable } from './tables'

const thresholds = { '10s': 10e6, '30s': 30e6, '5m': 300e6, '30m': 1800e6 }

export function ReviewPage() {
  const t = useT()
  const w = t.review
  const { range } = useRange()
  const [params, set] = useUrl()
  const scope: ReviewScope = { group: params.group, topic: params.topic, late: params.late }
  const job = useJob()
  const query = useReview(job, range, scope, params.exhaustive)
  const shown = query.data?.review
  // The export and the CLI command use the range that is displayed, even if it was selected as a
  // relative range.
  const bounds = () =>
    shown && shown.toMicros > shown.fromMicros ? { from: shown.fromMicros, to: shown.toMicros } : micros(range)
  const command = () =>
    cli(
      params.exhaustive === '1' ? ['review', '--exhaustive'] : ['review'],
      { from: new Date(bounds().from / 1000).toISOString(), to: new Date(bounds().to / 1000).toISOString(), ...scope },
      location.origin,
    )
  const filter = (name: 'group' | 'topic') => (
    <FilterInput
      key={name + params[name]}
      name={name}
      initial={params[name] ?? ''}
      width={180}
      autoFocus={false}
      placeholder={w[name]}
      onCommit={(v) => v !== (params[name] ?? '') && set({ [name]: v || undefined }, false)}
    />
  )
  return (
    <>
      <div className="head">
        <h1>{w.title}</h1>
        <span className="say">
          {shown ? (
            <>
              <Time ms={shown.fromMicros / 1000} /> – <Time ms={shown.toMicros / 1000} />
            </>
          ) : (
            w.subtitle
          )}
        </span>
        <PageActions
          primary={
            shown && (
              <Menu position="bottom-end" shadow="md">
                <Menu.Target>
                  <button type="button" className="act" data-test="export">
                    {w.exportAll}
                  </button>
                </Menu.Target>
                <Menu.Dropdown>
                  {Object.entries(w.formats).map(([format, label]) => (
                    <Menu.Item
                      key={format}
                      component="a"
                      href={path('/review/export', { ...bounds(), ...scope, format })}
                      download={`review.${format}`}
                    >
                      {label}
                    </Menu.Item>
                  ))}
                </Menu.Dropdown>
              </Menu>
            )
          }
        >
          {!!shown?.impact.length && (
            <ReplayButton
              group={params.group}
              selection={{ by: 'effect', effect: 'dead-lettered', topic: params.topic, lateMicros: shown.lateMicros }}
            />
          )}
          <CopyAs cli={command} />
        </PageActions>
      </div>
      <div className="strip">
        {filter('group')}
        {filter('topic')}
        <span className="dim">{w.lateAfter}</span>
        <ChoiceFilter
          name="late"
          defaultValue="30s"
          label={w.lateAfter}
          options={Object.entries(thresholds).map(([id, wait]) => ({ id, label: duration(wait) }))}
        />
      </div>
      <JobBar job={job}>{query.isPending && <p className="dim pad">{w.loading}</p>}</JobBar>
      <Loaded query={query} rows={6}>
        {(r) => <Result {...r} />}
      </Loaded>
    </>
  )
}

function Result({ review, messages }: Review) {
  const w = useT().review
  const [params, set] = useUrl()
  const sum = (field: 'deleted' | 'deadLettered' | 'retried' | 'duplicated' | 'late') =>
    review.impact.reduce((n, i) => n + (i[field] ?? 0), 0)
  const total = sum('deleted') + sum('deadLettered') + sum('retried') + sum('duplicated') + sum('late')
  const harmed = review.findings.length === 0 && sum('deleted') + sum('deadLettered') + sum('late') > 0
  const tab = params.tab === 'messages' ? 'messages' : 'impact'
  const notes = review.notes.length > 0 && (
    <details className="findings" data-test="notes" open={review.notes.length <= 3}>
      <summary className="warn">? {w.incomplete(count(review.notes.length))}</summary>
      <ul>
        {review.notes.map((n) => (
          <li key={n.text} className="dim">
            {n.text}{' '}
            {n.code.startsWith('duplicates-') && (
              <button
                type="button"
                className="act"
                data-test="exhaustive"
                onClick={() => set({ exhaustive: '1' }, false)}
              >
                {w.searchDuplicates}
              </button>
            )}
          </li>
        ))}
      </ul>
    </details>
  )
  if (review.findings.length + total === 0) {
    return (
      <>
        {review.complete ? (
          <StatusMessage tone="ok" title={w.none}>
            <p>{w.noneAffected}</p>
          </StatusMessage>
        ) : (
          <StatusMessage tone="none" title={w.unknown} />
        )}
        {notes}
      </>
    )
  }
  return (
    <>
      <p data-test="answer" role="status" className="sentence">
        {harmed ? w.harmed : w.problems(review.findings.length, review.complete)}{' '}
        {(total > 0 || review.complete) &&
          w.affected(
            review.complete,
            count(sum('deadLettered')),
            count(sum('retried')),
            count(sum('duplicated')),
            count(sum('late')),
          )}
        {sum('deleted') > 0 && ` ${w.deleted(count(sum('deleted')))}`}
      </p>
      {notes}
      <PastFindings findings={review.findings} readTo={review.readToMicros} />
      {total > 0 && (
        <>
          <Tabs
            tabs={[
              { id: 'impact', label: w.impact },
              { id: 'messages', label: w.messages },
            ]}
            value={tab}
            label={w.title}
            onChange={(id) => set({ tab: id === 'impact' ? undefined : id, sort: undefined }, false)}
          />
          <div className="fill" style={{ minHeight: 260 }}>
            {tab === 'impact' ? <ImpactTable rows={review.impact} /> : <AffectedTable rows={messages} total={total} />}
          </div>
        </>
      )}
    </>
  )
}
