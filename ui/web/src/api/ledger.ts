// The reconciliation that the ledger's picture shows.
import { useQuery } from '@tanstack/react-query'
import { usePollInterval } from '../app/live'
import type { Range } from '../lib/range'
import { micros } from './analysis'
import { Canceled, type Job } from './jobs'
import type { Pair } from './reconciliation'
import type { components } from './schema'

export type Ledger = components['schemas']['Reconciliation']

/** `step` is in ms. The query runs only if it is `enabled`, and is repeated only if it is `cheap`. */
export function useLedger(job: Job, pair: Pair, range: Range, step: number, enabled: boolean, cheap: boolean) {
  const interval = usePollInterval(15_000)
  return useQuery<Ledger>({
    queryKey: ['ledger', pair, range],
    enabled,
    retry: false,
    staleTime: cheap ? 0 : Infinity,
    refetchInterval: (q) => cheap && !(q.state.error instanceof Canceled) && interval,
    queryFn: ({ signal }) =>
      job.run<Ledger>('/reconciliation', { ...pair, ...micros(range), step: step * 1000 }, { signal }),
  })
}
