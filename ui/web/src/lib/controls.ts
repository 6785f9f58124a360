// Parses the rates that users type for rate limits and quotas.

const seconds: Record<string, number> = {
  '': 1,
  s: 1,
  sec: 1,
  秒: 1,
  m: 60,
  min: 60,
  分: 60,
  分钟: 60,
  h: 3600,
  小时: 3600,
}

/** Parses a positive rate such as 500, 1,000 or 90/min, and returns it in messages per second. */
export function parseRate(text: string): number | undefined {
  const m = /^(\d{1,3}(?:[, ]\d{3})+|\d*\.?\d+)\s*(?:\/\s*(\p{L}+))?$/u.exec(
    text.normalize('NFKC').trim().toLowerCase(),
  )
  const rate = m ? Number(m[1].replace(/[, ]/g, '')) / seconds[m[2] ?? ''] : NaN
  return rate > 0 ? rate : undefined
}
