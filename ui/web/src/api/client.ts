// The HTTP client, and the only module that calls fetch. Network failures and error responses are
// thrown as ApiError.
import { prefs } from '../app/prefs'
import type { Problem } from './types'

export const base = '/api/v1'
export type Params = Record<string, string | number | undefined>

export class ApiError extends Error {
  constructor(
    readonly problem: Problem,
    readonly asked: string,
  ) {
    super(problem.title)
  }
}

export function path(name: string, params: Params = {}): string {
  const q = new URLSearchParams()
  for (const [k, v] of Object.entries(params)) if (v !== undefined && v !== '') q.set(k, String(v))
  const s = q.toString()
  return base + name + (s ? '?' + s : '')
}

const unreachable = (detail: string): Problem => ({ type: 'unreachable', title: '', status: 0, detail, next: '', id: '' })

/** Holds the callback that runs when a 401 response shows that the session has ended. */
export const unsigned = { told: () => {} }

/** Returns the headers with which the server renders text in the reader's language and time zone. */
function locale(): Record<string, string> {
  const { language, zone } = prefs.get()
  const east = zone === 'utc' ? 0 : -new Date().getTimezoneOffset()
  const clock = new Date(Math.abs(east) * 60_000).toISOString().slice(11, 16)
  return { 'Contrail-Language': language, 'Contrail-Time-Zone': (east < 0 ? '-' : '+') + clock }
}

async function ask(url: string, signal?: AbortSignal, sent?: RequestInit): Promise<Response> {
  let response: Response
  try {
    response = await fetch(url, { ...sent, headers: { ...locale(), ...sent?.headers }, signal })
  } catch (e) {
    if (signal?.aborted) throw e
    throw new ApiError(unreachable(e instanceof Error ? e.message : String(e)), url)
  }
  if (response.ok) return response
  if (response.status === 401 && url !== base + '/session') unsigned.told()
  throw new ApiError(await problemOf(response), url)
}

async function problemOf(response: Response): Promise<Problem> {
  const fallback = { ...unreachable(response.statusText), type: '', title: `HTTP ${response.status}`, status: response.status }
  try {
    return { ...fallback, ...((await response.json()) as Problem) }
  } catch {
    return fallback
  }
}

export async function get<T>(name: string, params: Params = {}, signal?: AbortSignal): Promise<T> {
  return (await (await ask(path(name, params), signal)).json()) as T
}

/**
 * The time of the last POST, in ms. An action can revive a finished message, so polling resumes for
 * a while.
 */
export const acted = { at: 0 }

/** Sends body as JSON and returns the decoded response. */
export async function post<T>(name: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const sent = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
  try {
    return (await (await ask(base + name, signal, sent)).json()) as T
  } finally {
    acted.at = Date.now()
  }
}

/** Reads newline-delimited JSON as it arrives. */
export async function stream<T>(name: string, params: Params, onLine: (line: T) => void, signal: AbortSignal): Promise<void> {
  const response = await ask(path(name, params), signal)
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  for (;;) {
    const { done, value } = await reader.read()
    if (done) break
    const lines = (rest + value).split('\n')
    rest = lines.pop()!
    for (const line of lines) if (line.trim()) onLine(JSON.parse(line) as T)
  }
  if (rest.trim()) onLine(JSON.parse(rest) as T)
}
