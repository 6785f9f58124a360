// API calls for users and permissions.
import { useQuery } from '@tanstack/react-query'
import { usePollInterval } from '../app/live'
import { get, post } from './client'
import type { Access, AccessChange, AccessChanged, PermissionResult } from './types'

export const useAccess = () =>
  useQuery({
    queryKey: ['access'],
    refetchInterval: usePollInterval(5000),
    queryFn: ({ signal }) => get<Access>('/access', {}, signal),
  })
export const accessPath = (user: string) => `/access/users/${encodeURIComponent(user)}`
export const changeAccess = (user: string, change: AccessChange) => post<AccessChanged>(accessPath(user), change)

export type PermissionQuery = { user: string; resource: string; action: string; from: string }
export const testPermission = (q: PermissionQuery) => get<PermissionResult>('/access/right', q)
