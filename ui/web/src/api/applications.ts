// Queries for applications, which the node infers from its clients.
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { useMemo } from 'react'
import { usePollInterval } from '../app/live'
import type { Range } from '../lib/range'
import { cellMicros, useSlowPoll } from './analysis'
import { get, getShared, post } from './client'
import type { components } from './schema'

type S = components['schemas']
export type Application = S['ApplicationSummary']
export type ApplicationDetail = S['ApplicationDetail']
export type ApplicationActivity = S['ApplicationActivity']
export type ApplicationChange = S['ChangeApplications']

const pathOf = (name: string): string => `/applications/${encodeURIComponent(name)}`

/** Polls the applications with their health. */
export const useApplications = (team?: string) =>
  useQuery({
    queryKey: ['applications', team],
    refetchInterval: usePollInterval(5000),
    queryFn: ({ signal }) => get<S['Applications']>('/applications', { team }, signal),
  })

/** Returns the applications without their health, which is cheap. The list is empty while it loads. */
export function useKnownApplications(enabled = true): Application[] {
  const { data } = useQuery({
    queryKey: ['applications', { brief: 1 }],
    enabled,
    staleTime: 10_000,
    refetchInterval: usePollInterval(15_000),
    queryFn: ({ signal }) => get<S['Applications']>('/applications', { brief: 1 }, signal),
  })
  return useMemo(() => data?.applications ?? [], [data])
}

/** Returns the name of each consumer group's application. A group that several share has none. */
export function useApplicationOfGroup(enabled = true): Map<string, string | undefined> {
  const all = useKnownApplications(enabled)
  return useMemo(() => {
    const owners = new Map<string, string | undefined>()
    for (const a of all) for (const g of a.groups) owners.set(g, owners.has(g) ? undefined : a.name)
    return owners
  }, [all])
}

export const useApplication = (name: string) =>
  useQuery({
    queryKey: ['application', name],
    refetchInterval: usePollInterval(2500),
    queryFn: ({ signal }) => get<ApplicationDetail>(pathOf(name), {}, signal),
  })

export const useApplicationActivity = (name: string, range: Range) =>
  useQuery({
    queryKey: ['application-activity', name, range],
    placeholderData: keepPreviousData,
    refetchInterval: useSlowPoll(range),
    retry: false,
    queryFn: ({ signal }) => getShared<ApplicationActivity>(`${pathOf(name)}/activity`, cellMicros(range), signal),
  })

export const changeApplications = (change: ApplicationChange) => post<S['ApplicationsChanged']>('/applications', change)
