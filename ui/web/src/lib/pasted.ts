// Cleans up pasted text, as the server's package parse does. Pure.
const wrapping = /^[\s\p{Cf}"'`“”‘’[\],;，；]+|[\s\p{Cf}"'`“”‘’[\],;，；]+$/gu

/** Removes surrounding blanks, invisible characters, quotes and separators, and replaces lookalikes with ASCII. */
export function unwrap(text: string): string {
  return text.replace(/：/g, ':').replace(/−/g, '-').replace(/[\u00a0\u202f\u3000]/g, ' ').replace(wrapping, '')
}
