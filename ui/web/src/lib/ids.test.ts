import { expect, it } from 'vitest'
import { suggest } from './ids'

it('suggests the key that was typed before a longer one', () => {
  const first = (...keys: string[]) =>
    suggest(
      'order-1',
      { topics: [], groups: [], producers: [], clients: [] },
      { keys: keys.map((key) => ({ key, how: 'dead', topic: 'orders', atMicros: 1, text: '' })), tags: [] },
    )[0]
  expect(first('order-180', 'order-1')).toMatchObject({ name: 'order-1' })
  expect(first('order-180')).toMatchObject({ name: 'order-1' })
})

it('leads with an order number, but not with the number of a user', () => {
  const names = { topics: [], groups: [], producers: [], clients: [] }
  const first = (text: string, field: string, orderLike: boolean): string =>
    suggest(text, names, { keys: [], tags: [], ids: [{ field, orderLike, topic: 'orders', atMicros: 1 }] })[0].kind
  expect(first('0123456789abcdef0123456789abcdef', 'orderSn', true)).toBe('business')
  expect(first('1042', 'userId', false)).toBe('key')
})
