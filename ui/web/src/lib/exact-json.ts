// JSON parsing that keeps the digits of numbers. JSON.parse alone rounds 64-bit IDs.

type WithRaw = { rawJSON?: (text: string) => object; isRawJSON?: (value: unknown) => boolean }
const json = JSON as WithRaw

/**
 * Parses JSON. A number that JavaScript would print differently becomes an object that JSON.stringify and exactNumber
 * turn back into its text. In a browser without JSON.rawJSON, such a number is rounded.
 */
export function parseExact(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, context?: { source?: string }) =>
    typeof value === 'number' && json.rawJSON && context?.source && context.source !== String(value)
      ? json.rawJSON(context.source)
      : value,
  )
}

/** Returns the text of a number in a result of parseExact, or undefined for any other value. */
export function exactNumber(value: unknown): string | undefined {
  if (typeof value === 'number') return String(value)
  return json.isRawJSON?.(value) ? (value as { rawJSON: string }).rawJSON : undefined
}
