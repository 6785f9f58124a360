import { expect, it } from 'vitest'
import type { Finding, Findings } from '../api/findings'
import type { AlertList, AlertSummary, Overview } from '../api/types'
import { en } from '../i18n/en'
import { gapsOf, incidentsOf, problemOf, problemsOf, subjectOf, type Sources } from './incidents'

const finding = (id: string, kind: string, more: Partial<Finding>) =>
  ({
    id,
    kind,
    code: kind,
    severity: 'warning',
    groups: [],
    topics: [],
    values: {},
    title: id,
    next: {},
    ...more,
  }) as Finding
const ofCluster = (id: string, values: Record<string, string>, title = id) =>
  finding(id, 'cluster-problem', { values, title })
const alert = (rule: string, labels: Record<string, string>, more = {}) =>
  ({ alarm: { id: rule, rule, labels, ...more }, severity: 'major', text: rule }) as AlertSummary

function sources(active: Finding[] = [], firing: AlertSummary[] = [], overview = {}): Required<Sources> {
  const node = { nodeId: 'east', brokerGroups: [] }
  return {
    found: { active, coverage: { complete: true } } as Findings,
    alerts: { firing, rules: [{ noData: '' }], now: 100_000, lookedAt: 95_000 } as AlertList,
    overview: { node, nodes: [], trail: { storeUp: true }, ...overview } as unknown as Overview,
  }
}
const rows = (s: Sources, team?: string) =>
  incidentsOf(s, en, team).map((i) => [i.severity, i.code, subjectOf(i), ...i.alerts.map((l) => l.alarm.id)].join(' '))

it('joins an alert to the finding about the same problem, and keeps the higher severity', () => {
  const active = [
    finding('a', 'filtered-out', { groups: ['audit'] }),
    finding('b', 'dead-lettered', { groups: ['billing'], topics: ['orders'] }),
    finding('c', 'acks-too-late', { groups: ['billing'], severity: 'critical' }),
  ]
  const firing = [
    alert('group-late', { consumer_group: 'billing' }, { episode: { id: 'c' } }),
    alert('dead-letters', { consumer_group: 'billing' }),
    alert('dead-letters', { consumer_group: 'audit' }),
    alert('many-dead-letters', { consumer_group: 'audit' }),
  ]
  expect(rows(sources(active, firing))).toEqual([
    'critical acks-too-late billing group-late',
    'major dead-lettered billing dead-letters',
    'major dead-letters audit dead-letters many-dead-letters',
    'notice filtered-out audit',
  ])
})

it('lists a lost node once, with its effects', () => {
  const members = [1, 2, 3].map((id) => ({ id, active: id < 3, state: 'replicating' }))
  const overview = { node: { brokerGroups: [{ leader: 1, members }] }, nodes: [{ id: 3, name: 'west' }] }
  expect(rows(sources([], [], overview))).toEqual(['warning node-down west'])
  const all = sources(
    [
      ofCluster('a', { problem: 'no-redundancy', group: 'broker-a' }),
      ofCluster('b', { problem: 'node-down', node: 'west' }),
    ],
    [alert('node-down', { instance: 'west' }), alert('member-out-of-sync', { broker_group: 'broker-a', member: '3' })],
    overview,
  )
  expect(rows(all)).toEqual(['major cluster-problem west node-down member-out-of-sync'])
  expect(incidentsOf(all, en)[0].effects).toEqual([{ text: 'a', page: '' }])
})

it('lists an outage once under its application, but shows a group its own finding', () => {
  const part = finding('b', 'pace', { groups: ['cart-add'], severity: 'critical', partOf: 'a', application: 'cart' })
  const outage = finding('a', 'application-down', { groups: ['cart-add'], severity: 'critical', application: 'cart' })
  const cause = { kind: 'application', name: 'cart' }
  const all = sources([outage, part], [alert('group-offline', { consumer_group: 'cart-remove' }, { cause })])
  expect(rows(all)).toEqual(['critical application-down cart group-offline'])
  expect(incidentsOf(all, en)[0].effects).toHaveLength(2)
  expect(problemsOf(all.found, [], { group: 'cart-add' }, en).map((i) => i.id)).toContain('b')
})

it('keeps the alerts about two limits of one node apart', () => {
  const alerts = ['connections', 'polls'].map((limit) => alert('limit-near', { node_id: 'east', limit }))
  expect(incidentsOf(sources([], alerts), en)).toHaveLength(2)
})

it('keeps the same problem of two nodes apart', () => {
  const s = sources([ofCluster('a', { problem: 'trail-down', node: 'west' })], [], { trail: { storeUp: false } })
  expect(rows(s)).toEqual(['warning cluster-problem west', 'warning trail-down east'])
  expect(rows(sources([], [], { trail: { storeUp: false }, trailOff: true }))).toEqual([])
})

it('keeps the subject and internal errors out of the observation', () => {
  const active = [
    ofCluster('a', { problem: 'trail-down', error: 'cut 1: lost' }, 'The trail is down on east: cut 1: lost'),
    finding('b', 'pace', { groups: ['audit'], title: 'audit: no consumer is online.' }),
    finding('c', 'pace', { groups: ['crm'], title: 'crm has a backlog: 5 messages.' }),
    finding('d', 'pace', { groups: ['books'], title: 'books：payments 的位点没有移动。' }),
  ]
  expect(incidentsOf(sources(active), en).map((i) => [i.observation, i.error])).toEqual([
    ['The trail is down on east.', 'cut 1: lost'],
    ['No consumer is online.', undefined],
    ['crm has a backlog: 5 messages.', undefined],
    ['payments 的位点没有移动。', undefined],
  ])
})

it('shows a team its own alerts and those of the cluster', () => {
  const firing = [
    alert('own', { topic: 'orders' }, { team: 'pay' }),
    alert('other', { topic: 'queries' }, { team: 'search' }),
    alert('unowned', { consumer_group: 'audit' }),
    alert('disk-filling', { node_id: 'east' }),
  ]
  expect(rows(sources([], firing), 'pay')).toEqual(['major own orders own', 'major disk-filling east disk-filling'])
})

it('reports each kind of missing evidence', () => {
  const { found, alerts } = sources()
  const gaps = (change: object) => gapsOf({ ...sources(), ...change }, en).map((g) => g.id)
  expect(gaps({})).toEqual([])
  expect(gaps({ found: undefined })).toEqual(['unavailable'])
  expect(gaps({ overview: undefined })).toEqual(['unavailable'])
  expect(gaps({ found: { ...found, coverage: { complete: false } } })).toEqual(['coverage'])
  expect(gaps({ found: { ...found, severeAlerts: 1 } })).toEqual(['alerts-firing'])
  for (const unknown of [undefined, { ...alerts, failed: 'no leader' }, { ...alerts, lookedAt: 0 }])
    expect(gaps({ alerts: unknown })).toEqual(['alerts-unknown'])
  expect(gaps({ alerts: { ...alerts, rules: [{ noData: 'missing-nodes' }] } })).toEqual(['no-data'])
})

it('gives a firing alert the words and the severity of its problem, and a resolved one its own', () => {
  const dead = finding('a', 'dead-lettered', { groups: ['billing'], severity: 'critical', title: 'billing: 228 died.' })
  const of = (state: string): AlertSummary => alert('dead-letters', { consumer_group: 'billing' }, { state })
  expect(problemOf(of('firing'), [dead], [])).toMatchObject({ severity: 'critical', observation: '228 died.' })
  expect(problemOf(of('resolved'), [dead], [])).toMatchObject({ severity: 'major', observation: 'dead-letters' })
})

it('lists a group’s findings, and only its own alerts that they do not cover', () => {
  const { found } = sources([finding('a', 'dead-lettered', { groups: ['billing'], severity: 'major' })])
  const firing = [
    alert('dead-letters', { consumer_group: 'billing' }),
    alert('many-retries', { consumer_group: 'billing' }),
    alert('group-late', { consumer_group: 'audit' }),
  ]
  expect(problemsOf(found, firing, { group: 'billing' }, en).map((i) => i.code)).toEqual([
    'dead-lettered',
    'many-retries',
  ])
  expect(problemsOf(found, firing, {}, en).map((i) => i.code)).toEqual(['dead-lettered'])
})
