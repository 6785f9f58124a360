import { expect, test } from 'vitest'
import type { Verdict } from '../../api/types'
import { toneOf } from './labels'

test('a message that was acknowledged despite an error has a warning until it is replayed', () => {
  const consumed = (code: string) => ({ state: 'consumed', reports: [{ code }] }) as Verdict
  expect(toneOf(consumed('acked-with-error')).tone).toBe('warn')
  expect(toneOf(consumed('error-before-resend')).tone).toBe('ok')
})
