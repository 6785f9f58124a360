// Query for the message flow map.
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import type { Range } from '../lib/range'
import { micros } from './analysis'
import { get } from './client'
import type { TrafficMap } from './types'

export const useTrafficMap = (range: Range) =>
  useQuery({
    queryKey: ['map', range],
    placeholderData: keepPreviousData,
    staleTime: Infinity,
    retry: false,
    queryFn: ({ signal }) => get<TrafficMap>('/map', micros(range), signal),
  })
