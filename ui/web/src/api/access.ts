// API calls for users and permissions.
import { useQuery } from '@tanstack/react-query'
import { useEvery } from '../app/live'
import { get, post } from './client'
import type { Access, AccessChange, AccessChanged, AccessRight } from './types'

export const useAccess = () => useQuery({ queryKey: ['access'], refetchInterval: useEvery(5000), queryFn: ({ signal }) => get<Access>('/access', {}, signal) })
export const accessPath = (user: string) => `/access/users/${encodeURIComponent(user)}`
export const changeAccess = (user: string, change: AccessChange) => post<AccessChanged>(accessPath(user), change)

export type Question = { user: string; resource: string; action: string; from: string }
export const askRight = (q: Question) => get<AccessRight>('/access/right', q)
