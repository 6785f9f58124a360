/** A number with its noun: "1 row", "2 rows". The number may be formatted already. */
export const counted = (n: string | number, one: string, many = `${one}s`) => `${n} ${String(n) === '1' ? one : many}`
