// Queries for flows and their stopped keys.
import { keepPreviousData, useQuery, type UseQueryResult } from '@tanstack/react-query'
import type { Range } from '../lib/range'
import { cellMicros, micros } from './analysis'
import { getShared } from './client'
import type { Job } from './jobs'
import type { components } from './schema'

type S = components['schemas']
export type Flows = S['Flows']
export type Funnel = Flows['funnels'][number]
export type FunnelRow = Funnel['rows'][number]
export type FlowStep = FunnelRow['step']
export type StoppedKeys = S['StoppedKeys']
export type StoppedKey = StoppedKeys['keys'][number]

/** Selects the keys that have not gone from the step `topic` to the step `next`. */
export type StoppedQuery = { topic: string; next: string; group?: string; reason?: string }

// Both queries are expensive, so they do not poll. They run again when the user returns to the page.
const onDemand = { staleTime: 15_000, retry: false, refetchOnWindowFocus: false, refetchOnReconnect: false }

export const useFlows = (topic: string | undefined, range: Range): UseQueryResult<Flows> =>
  useQuery({
    queryKey: ['flows', topic, range],
    ...onDemand,
    placeholderData: keepPreviousData,
    queryFn: ({ signal }) => getShared<Flows>('/flows', { topic, ...cellMicros(range) }, signal),
  })

export const useStoppedKeys = (job: Job, query: StoppedQuery, range: Range): UseQueryResult<StoppedKeys> =>
  useQuery({
    queryKey: ['flows', 'stopped', query, range],
    ...onDemand,
    placeholderData: keepPreviousData,
    queryFn: ({ signal }) =>
      job.run<StoppedKeys>('/flows/stopped', { ...query, ...micros(range), limit: 1000 }, { signal }),
  })
