// A proxy in front of a real node that replaces some of its responses. Each replacement is checked against the OpenAPI
// document.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { checkRequest, checkResponse } from './openapi.mjs'

const day = 86400e3

/** Returns the responses in a file of record.mjs. Their times are moved, as if they had just been recorded. */
export function recorded(name) {
  const file = readFileSync(new URL(`recorded/${name}.json`, import.meta.url), 'utf8')
  const { at } = JSON.parse(file)
  const age = Date.now() - at
  return JSON.parse(file, (_, v) => {
    const unit = typeof v === 'number' && [1, 1000].find((perMilli) => Math.abs(v / perMilli - at) < 400 * day)
    return unit ? v + age * unit : v
  }).responses
}

/** Returns a replacement that is the node's own response, with the properties that `change` returns for it. */
export const edit = (change) => async (call) => {
  const json = await call.real()
  return { ...json, ...change(json, call) }
}

/** Returns the value of the key that matches a request with the most query parameters. */
function lookUp(responses, method, path, query) {
  const candidates = Object.entries(responses).flatMap(([key, value]) => {
    const [, m = 'GET', p, q] = /^(?:(POST) )?([^?]+)\??(.*)/.exec(key)
    const params = [...new URLSearchParams(q)]
    const matches = m === method && (p === path || p === '*') && params.every(([k, v]) => query.get(k) === v)
    return matches ? [{ value, rank: p === '*' ? -1 : params.length }] : []
  })
  return candidates.sort((a, b) => b.rank - a.rank)[0]?.value
}

/**
 * Starts the proxy. The keys of `responses` look like "/findings?group=billing", "POST /quotas" or "*", and a test may
 * change them at any time. A value is a response or a function that returns one. A stream is an array of its lines, and
 * stalls after them unless the last one is `done` or ends a job. `failure` is rejected if a replacement is invalid.
 */
export async function startProxy(node, responses) {
  let fail
  const failure = new Promise((_, reject) => (fail = reject))
  failure.catch(() => {}) // a request may still be running when the test ends

  async function replace(from, to, path, query, value) {
    const body = from.method === 'POST' ? JSON.parse(await text(from)) : undefined
    if (body && typeof value !== 'function') checkRequest(from.method, path, body) // the node never sees it
    const headers = { 'contrail-language': from.headers['contrail-language'] }
    const real = (sent = body) => node.api(`${path}?${query}`, sent, headers)
    const json = typeof value === 'function' ? await value({ real, query, body }) : value
    const status = json.status >= 400 ? json.status : 200
    to.writeHead(status, { 'content-type': checkResponse(from.method, path, status, json) })
    if (!Array.isArray(json)) return to.end(JSON.stringify(json))
    for (const line of json) to.write(JSON.stringify(line) + '\n')
    const { done, result, problem } = json.at(-1)
    if (done || result || problem) to.end()
  }

  const server = createServer((from, to) => {
    const { pathname, searchParams } = new URL(from.url, node.url)
    const path = /^\/api\/v1(.*)/.exec(pathname)?.[1]
    const value = path && lookUp(responses, from.method, path, searchParams)
    if (value) return replace(from, to, path, searchParams, value).catch((error) => to.destroyed || fail(error))
    const next = request(node.url + from.url, { method: from.method, headers: from.headers, agent: false }, (r) =>
      r.pipe(to.writeHead(r.statusCode, r.headers)),
    )
    from.pipe(next.on('error', () => to.destroy()))
    to.on('close', () => next.destroy())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    failure,
    close: () => server.close().closeAllConnections(),
  }
}
