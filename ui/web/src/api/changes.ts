// What changed, and since when messages flow differently.
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { useEvery } from '../app/live'
import { get } from './client'
import type { components } from './schema'

export type WhatChanged = components['schemas']['WhatChanged']
export type Change = components['schemas']['Change']
export type SeriesOnset = components['schemas']['SeriesOnset']

export type About = { topic?: string; group?: string }

const every = 15_000

/** The edges are rounded, so that charts with one range ask one question. Times in ms. */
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
