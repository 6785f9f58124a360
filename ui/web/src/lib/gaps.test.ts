import { expect, it } from 'vitest'
import { notableGaps } from './gaps'

it('leaves out only the usual delay of the newest rows', () => {
  const gap = (code: string, fromMicros: number) => ({ code, reason: '', fromMicros, toMicros: 0 })
  const gaps = [gap('not-yet', 59_800_000), gap('not-yet', 30_000_000), gap('hole', 59_800_000)]
  expect(notableGaps({ toMicros: 60_000_000, gaps })).toEqual(gaps.slice(1))
})
