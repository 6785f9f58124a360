import { describe, expect, it } from 'vitest'
import { diffEdits, initialEdit, editableText, editFlags } from './dead-letter-edit'
import type { Body } from '../api/types'

const body = (text: string, more: Partial<Body> = {}): Body => ({
  storedBytes: 1,
  bytes: 1,
  compression: '',
  truncated: false,
  kind: 'text',
  text,
  hex: '',
  properties: { currency: 'CHF', shop: '7' },
  own: ['currency', 'shop'],
  error: '',
  ...more,
})

describe('editing a dead letter', () => {
  it('allows text editing only if it preserves the bytes', () => {
    expect(
      [
        body('a\nb'),
        body('a\r\nb\r\n'),
        body('a\r\nb\n'),
        body('a\rb'),
        body('', { kind: 'binary' }),
        body('a', { truncated: true }),
        body('张三', { encoding: 'GBK' }),
      ].map(editableText),
    ).toEqual(['a\nb', 'a\nb\n', undefined, undefined, undefined, undefined, undefined])
  })
  it('returns only the changed fields', () => {
    const b = body('a\r\nb')
    const was = initialEdit({ tags: 'paid', keys: 'k1 k2' }, b)
    expect(diffEdits(was, was, b)).toEqual({})
    const now = {
      ...was,
      text: 'a\nc',
      tag: '',
      properties: [
        { name: 'currency', value: 'EUR' },
        { name: 'new', value: '' },
        { name: '', value: 'x' },
      ],
    }
    const change = diffEdits(was, now, b)
    expect(change).toEqual({ body: 'a\r\nc', tags: '', properties: { currency: 'EUR', new: '' }, remove: ['shop'] })
    expect(editFlags(change)).toEqual([
      '--body',
      'FILE',
      '--tag',
      '',
      '--property',
      'currency=EUR',
      '--property',
      'new=',
      '--without-property',
      'shop',
    ])
    expect(diffEdits(was, { ...was, file: '/wA=' }, b)).toEqual({ body: '/wA=', bodyEncoding: 'base64' })
  })
})
