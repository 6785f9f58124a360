/** Formats a count with its noun: "1 row", "2 rows". The count may already be formatted. */
export const counted = (n: string | number, one: string, many = `${one}s`) => `${n} ${String(n) === '1' ? one : many}`
