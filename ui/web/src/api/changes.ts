// Queries for recent changes and for the onset of shifts in traffic.
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { useEvery } from '../app/live'
import { get } from './client'
import type { components } from './schema'

export type WhatChanged = components['schemas']['WhatChanged']
export type Change = components['schemas']['Change']
export type SeriesOnset = components['schemas']['SeriesOnset']

export type About = { topic?: string; group?: string }

const every = 15_000

/**
 * Loads the changes between from and to (ms). The bounds are rounded so that charts with the same
 * range share one request.
 */
export function useWhatChanged(about: About | undefined, from: number, to: number) {
  const params = { ...about, from: Math.floor(from / every) * every * 1000, to: Math.ceil(to / every) * every * 1000 }
  return useQuery({
    queryKey: ['changes', params],
    enabled: about !== undefined,
    placeholderData: keepPreviousData,
    refetchInterval: useEvery(every),
    queryFn: ({ signal }) => get<WhatChanged>('/changes', params, signal),
  })
}
