import { expect, it } from 'vitest'
import { describeMatch, fieldsOf, matchForm, matchOf, withFields } from './alerting'

it('leaves out the fields that a rule no longer uses', () => {
  const edited = { name: 'quiet', type: 'signal', signal: 'silence', group: 'g', tag: 'x', threshold: '5m', hold: '' }
  expect(withFields(edited, fieldsOf(edited))).toEqual({
    name: 'quiet',
    type: 'signal',
    signal: 'silence',
    threshold: '5m',
  })
})

it('keeps labels that the form does not show, and accepts any separator', () => {
  const form = { ...matchForm({ labels: { node_id: 'node-1' } }), teams: ' shop，mail ;; 支付 ' }
  expect(describeMatch(matchOf(form), { teams: 'Teams' })).toEqual(['Teams: shop, mail, 支付', 'node_id: node-1'])
})
