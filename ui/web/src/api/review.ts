// Query for the review of a past time range.
import { useQuery } from '@tanstack/react-query'
import type { Range } from '../lib/range'
import { micros } from './analysis'
import type { Job } from './jobs'
import type { components } from './schema'

export type Review = components['schemas']['Review']
export type Impact = components['schemas']['PastImpact']
export type Affected = components['schemas']['PastMessage']
export type ReviewScope = { group?: string; topic?: string; late?: string }

/** Loads the review of a time range. A review is expensive, so it is never refetched automatically. */
export const useReview = (job: Job, range: Range, scope: ReviewScope, exhaustive?: string) =>
  useQuery({
    queryKey: ['review', range, scope, exhaustive],
    staleTime: Infinity,
    retry: false,
    queryFn: ({ signal }) => job.run<Review>('/review', { ...micros(range), ...scope, exhaustive }, { signal }),
  })
