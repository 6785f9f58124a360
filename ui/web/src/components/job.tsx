// The progress bar of a job, with the button that cancels it.
import type { ReactNode } from 'react'
import type { Job } from '../api/jobs'
import { useT } from '../i18n'
import { Progress } from './dialog'

/** Renders its children instead while there is no progress to show. */
export function JobBar({ job, children }: { job: Job; children?: ReactNode }): ReactNode {
  const t = useT()
  if (!job.progress) return children
  const { waiting, done, total } = job.progress
  const percent = total > 0 ? Math.floor((100 * done) / total) : 0
  return (
    <div className="job" data-test="job">
      <Progress done={percent} total={100} />
      <button type="button" className="act" onClick={job.cancel}>
        {t.job.cancel}
      </button>
      <span className="dim">{waiting ? t.job.waiting : total > 0 ? t.job.progress(percent) : t.job.started}</span>
    </div>
  )
}
