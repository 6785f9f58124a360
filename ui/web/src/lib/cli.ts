// Builds the CLI and curl commands behind the "Copy as" buttons.
const quote = (s: string) => (/^[\w./:@%+,=-]+$/.test(s) ? s : "'" + s.replaceAll("'", `'\\''`) + "'")

export function apiCall(path: string, origin: string): string {
  return `curl -sS ${quote(origin + path)}`
}

/** Returns a curl command that posts body as JSON. */
export function apiPost(path: string, body: unknown, origin: string): string {
  return `curl -sS -H 'Content-Type: application/json' -d ${quote(JSON.stringify(body))} ${quote(origin + path)}`
}

/** Returns a CLI command that connects to a broker (--broker) rather than to the console API. */
export function brokerCli(words: string[], broker: string): string {
  return ['contrail', ...words.map(quote), '--broker', quote(broker)].join(' ')
}

/**
 * Builds the recall handle that cancels a scheduled message, as the broker returns it for a send.
 * due is in µs.
 */
export function recallHandle(topic: string, broker: string, due: number, id: string): string {
  const bytes = new TextEncoder().encode(`v1 ${topic} ${broker} ${Math.floor(due / 1000)} ${id}`)
  return btoa(String.fromCharCode(...bytes)).replaceAll('+', '-').replaceAll('/', '_')
}

export function cli(words: string[], flags: Record<string, string | undefined>, origin: string): string {
  const parts = ['contrail', ...words.map(quote)]
  for (const [k, v] of Object.entries(flags)) if (v) parts.push(`--${k} ${quote(v)}`)
  return [...parts, `--server ${quote(origin)}`].join(' ')
}
