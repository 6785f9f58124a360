import { expect, test } from 'vitest'
import { isValid, stepFields } from './migration'

test('a mistyped share does not become all sends', () => {
  for (const text of ['', '0', '10%', '101', '1.5']) expect(isValid('share', text)).toBe(false)
  expect(isValid('share', '10')).toBe(true)
})

test('the form becomes a request', () => {
  expect(
    stepFields({ share: '10', maxPauseMillis: '60', ignoreGroups: 'a, b,', order: 'ignore', cluster: '' }),
  ).toEqual({ share: 10, maxPauseMillis: 60_000, ignoreGroups: ['a', 'b'], ordered: false })
})
