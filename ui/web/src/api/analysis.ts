// Comparisons and heat maps. They read much, and are asked again only when the address changes or somebody refreshes.
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { now } from '../app/live'
import { resolve, type Range } from '../lib/range'
import { get, type Params } from './client'
import type { Comparison, HeatMap } from './types'

/** A range as the trail takes it, µs. */
export function micros(range: Range): { from: number; to: number } {
  const { from, to } = resolve(range, now())
  return { from: Math.round(from * 1000), to: Math.round(to * 1000) }
}

export const useComparison = (range: Range, ask: Params) =>
  useQuery({ queryKey: ['compare', range, ask], placeholderData: keepPreviousData, staleTime: Infinity, retry: false, queryFn: ({ signal }) => get<Comparison>('/compare', { ...micros(range), ...ask }, signal) })

export const useHeatMap = (range: Range, ask: Params) =>
  useQuery({ queryKey: ['heatmap', range, ask], placeholderData: keepPreviousData, staleTime: Infinity, retry: false, queryFn: ({ signal }) => get<HeatMap>('/heatmap', { ...micros(range), ...ask }, signal) })
