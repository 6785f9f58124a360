// Completes the names of applications, topics, consumer groups, teams, users and clients.
import { useDebouncedValue } from '@mantine/hooks'
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { bestMatches } from '../lib/names'
import { get } from './client'
import { getList } from './lists'
import { getTeams } from './teams'
import type { Access, Client } from './types'

export type NameKind = 'application' | 'topic' | 'group' | 'team' | 'user' | 'client'
/** Narrows the topics or groups that are offered. */
export type NameScope = { system?: 0; state?: string }

const limit = 8
const debounceMillis = 120
const maxLength = 160 // characters, which fit the server's limit of 512 bytes

async function findNames(kind: NameKind, q: string, scope: NameScope, signal: AbortSignal): Promise<string[]> {
  if (kind === 'team') return (await getTeams({ q }, signal)).map((x) => x.name)
  if (kind === 'application')
    return (await get<{ applications: { name: string }[] }>('/applications', { brief: 1 }, signal)).applications.map(
      (x) => x.name,
    )
  if (kind === 'user') return (await get<Access>('/access', {}, signal)).users.map((x) => x.name)
  if (kind === 'client')
    return (await get<{ clients: Client[] }>('/clients', {}, signal)).clients.map((x) => x.clientId || x.addr)
  return (await getList(kind, { ...scope, q, limit }, signal)).rows.map((x) => x.name)
}

/** Returns the topics, groups and applications that may contain a text, without waiting for a pause in typing. */
export async function namesNow(text: string): Promise<{ topics: string[]; groups: string[]; applications: string[] }> {
  const find = (kind: NameKind): Promise<string[]> =>
    findNames(kind, text.trim().slice(0, maxLength), {}, AbortSignal.timeout(2000))
  const [topics, groups, applications] = await Promise.all([find('topic'), find('group'), find('application')])
  return { topics, groups, applications }
}

/** Returns a few names that contain a text, the best match first. */
export function useCompletions(kind: NameKind, text: string, enabled: boolean, scope: NameScope = {}): string[] {
  const [typed] = useDebouncedValue(text.trim().slice(0, maxLength), debounceMillis)
  const q = ['application', 'user', 'client'].includes(kind) ? '' : typed // those lists are loaded whole
  const { data = [] } = useQuery({
    queryKey: ['names', kind, q, scope],
    enabled: enabled && (typed !== '' || text.trim() === ''),
    staleTime: 10_000,
    retry: false,
    placeholderData: keepPreviousData,
    queryFn: ({ signal }) => findNames(kind, q, scope, signal),
  })
  return bestMatches(data, text, limit)
}
