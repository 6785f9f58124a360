// Reconciliations and reviews run as jobs, which report their progress and can be canceled.
import { useEffect, useRef, useState } from 'react'
import { runJob, type JobProgress, type Params } from './client'

/** The error of a job that the user has canceled. */
export class Canceled extends Error {}

export type Job = {
  /** Undefined until the running job's first report, which arrives after about a second. */
  progress?: JobProgress
  /** Sends a GET request, or a POST request if there is a body. */
  run: <T>(name: string, params: Params, options: { signal?: AbortSignal; body?: unknown }) => Promise<T>
  cancel: () => void
}

/** Tracks the latest job of a component, and stops it when the component unmounts. */
export function useJob(): Job {
  const [progress, setProgress] = useState<JobProgress>()
  const latest = useRef<AbortController>(undefined)
  useEffect(() => () => latest.current?.abort(), [])
  return {
    progress,
    cancel: () => latest.current?.abort(new Canceled()),
    run: async <T>(name: string, params: Params, { signal, body }: { signal?: AbortSignal; body?: unknown }) => {
      const own = new AbortController()
      latest.current = own
      signal?.addEventListener('abort', () => own.abort())
      const report = (p?: JobProgress): void => {
        if (latest.current === own) setProgress(p)
      }
      report()
      try {
        return await runJob<T>(name, params, body, report, own.signal)
      } catch (e) {
        throw own.signal.aborted ? own.signal.reason : e
      } finally {
        report()
      }
    },
  }
}
