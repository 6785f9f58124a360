// Which gaps in the trail are worth a warning.

interface Gap {
  code: string
  reason: string
  fromMicros: number
  toMicros: number
}

export interface CoveredRange {
  toMicros: number
  gaps: Gap[]
}

/** The newest rows of a healthy trail are always still on their way. */
const usualDelayMicros = 5_000_000

export function notableGaps({ gaps, toMicros }: CoveredRange): Gap[] {
  return gaps.filter((g) => g.code !== 'not-yet' || (g.toMicros || toMicros) - g.fromMicros > usualDelayMicros)
}
