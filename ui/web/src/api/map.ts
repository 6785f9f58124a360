// Query for the message flow map.
import { useQuery } from '@tanstack/react-query'
import type { Range } from '../lib/range'
import { cellMicros } from './analysis'
import { getShared } from './client'
import type { TrafficMap } from './types'

/** Without a level, the response also has every producer, topic and group, which takes much longer. */
export type MapScope = { level?: 'applications'; application?: string }

export const useTrafficMap = (range: Range, scope: MapScope, refetchInterval: number | false = false) =>
  useQuery<TrafficMap>({
    queryKey: ['map', scope, range],
    // The map of another range can stand in while this one loads, but not that of another scope.
    placeholderData: (last, query) => (JSON.stringify(query?.queryKey[1]) === JSON.stringify(scope) ? last : undefined),
    staleTime: refetchInterval || Infinity,
    refetchInterval,
    retry: false,
    queryFn: ({ signal }) => getShared<TrafficMap>('/map', { ...cellMicros(range), ...scope }, signal),
  })
