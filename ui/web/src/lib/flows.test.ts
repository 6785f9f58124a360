import { expect, it } from 'vitest'
import { estimate, treeGuides } from './flows'
import { fromUrl, resolve, shift, toUrl } from './range'

it('scales and marks the counts of a sample', () => {
  expect(estimate({ exact: true, oneIn: 1 }, 12)).toBe('12')
  expect(estimate({ exact: false, oneIn: 8 }, 12)).toBe('~96')
  expect(estimate({ exact: false, oneIn: 1 }, 12)).toBe('~12')
})

it('draws the lines of a tree', () =>
  expect(treeGuides([0, 1, 2, 1, 2, 2])).toEqual([
    [],
    ['branch'],
    ['through', 'last'],
    ['last'],
    ['blank', 'branch'],
    ['blank', 'last'],
  ]))

it("reads the range of a finding's link, which has no end", () => {
  const range = fromUrl({ from: '5000' })
  expect(resolve(range, 9000)).toEqual({ from: 5000, to: 9000 })
  expect(toUrl(range)).toEqual({ last: undefined, from: '5000', to: undefined })
  expect(shift(range, -1, 9000)).toEqual({ from: 1000, to: 5000 })
  expect(fromUrl({ from: 'x' })).toEqual({ last: '15m' })
})
