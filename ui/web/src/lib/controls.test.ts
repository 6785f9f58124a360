import { expect, it } from 'vitest'
import { parseRate } from './controls'

it('parses rates as people type them', () => {
  expect(['500', ' 1,000 ', '90 / MIN', '0.5/s', '１２０/分钟'].map(parseRate)).toEqual([500, 1000, 1.5, 0.5, 2])
})

it('rejects anything that could mean another rate', () => {
  for (const text of ['', '0', '-1', '1,5', '5/day', '5k']) expect(parseRate(text), text).toBeUndefined()
})
