import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { axeViolations, cutOff, screenshot, settled } from '../helpers.mjs'
import { hostile, until } from '../shop.mjs'
import {
  allFindings,
  confirm,
  control,
  finding,
  inIncident,
  inShop,
  noMarkup,
  node,
  posted,
  problem,
  rows,
  shippingFindings,
  slowIn,
  times,
} from './context.mjs'

describe('findings', () => {
  it('folds notices on the overview, and marks each cause with its confidence', () => {
    const vary = ({ [allFindings]: found }) => {
      const cause = { code: 'handler-slower', text: 'Its handler takes longer than usual.' }
      const notice = {
        ...slowIn(found.active),
        id: 'notice',
        code: 'filtered-out',
        kind: 'filtered-out',
        severity: 'warning',
      }
      found.active = [
        { ...slowIn(found.active), cause: { ...cause, confidence: 'confirmed' } },
        { ...notice, cause: { ...cause, confidence: 'suspected' }, evidence: [{ ...notice.evidence[0], page: '' }] },
      ]
    }
    const test = async (page) => {
      await finding(page, 'consumer-slow').click()
      await control(page, 'incident').locator('[data-confidence=confirmed]').waitFor()
      assert.equal(await finding(page, 'filtered-out').isVisible(), false)
      await control(page, 'notices').locator('> summary').click()
      await finding(page, 'filtered-out').click()
      await control(page, 'incident').locator('[data-confidence=suspected]').waitFor()
      assert.equal(await control(page, 'incident').locator('.statements a').count(), 0)
    }
    return inIncident('/', test, { vary })
  })
  it('reports no problem only if nothing contradicts that', () => {
    const test = async (page, responses) => {
      const { [allFindings]: found, '/overview': overview, '/alerts': alerts } = responses
      const notice = { ...slowIn(found.active), severity: 'warning' }
      const ofCluster = {
        ...notice,
        code: 'cluster-problem',
        groups: [],
        topics: [],
        values: { problem: 'backup-old' },
      }
      for (const [shown, change, other] of [
        ['all-clear'],
        ['alerts-firing', { severeAlerts: 1 }],
        ['unrouted', { severeAlerts: 1, unroutedAlerts: 1 }],
        ['coverage', { coverage: { ...found.coverage, complete: false, text: 'No data from broker-b.' } }],
        ['incidents', { active: [ofCluster] }],
        ['incidents', {}, { '/overview': { ...overview, trail: { ...overview.trail, storeUp: false } } }],
        ['no-data', {}, { '/alerts': { ...alerts, firing: [], rules: [{ ...alerts.rules[0], noData: 'no-leader' }] } }],
        ['alerts-unknown', {}, { '/alerts': problem }],
        ['unavailable', {}, { [allFindings]: problem }],
      ]) {
        responses[allFindings] = { ...found, active: [notice], severeAlerts: 0, unroutedAlerts: 0, ...change }
        Object.assign(responses, { '/overview': overview, '/alerts': { ...alerts, firing: [] } }, other)
        await page.goto('/')
        await control(page, 'state').waitFor()
        await control(page, shown).waitFor()
        await screenshot(page, 'overview-' + shown)
        assert.equal(await control(page, 'all-clear').count(), shown === 'all-clear' ? 1 : 0, shown)
      }
    }
    return inIncident('/nope', test, { failsWith: 503 })
  })
  it('lists each problem once, with its alert among the evidence', () =>
    inIncident('/', async (page, responses) => {
      const { firing } = responses['/alerts']
      const { active } = responses[allFindings]
      const detail = responses[Object.keys(responses).find((path) => path.startsWith('/alerts/'))]
      for (const { alarm } of firing) responses[`/alerts/${alarm.id}`] = { ...detail, alarm }
      await finding(page, 'dead-letters').waitFor() // the only alert without an active finding
      await finding(page, 'consumer-slow').waitFor()
      assert.equal(await control(page, 'finding').count(), active.length + 1)
      for (const { alarm } of firing) {
        await control(page, 'open').getByText(alarm.labels.consumer_group, { exact: true }).click()
        await control(page, 'finding-alert').locator(`a[href^="/alerts/${alarm.id}"]`).waitFor()
      }
    }))
  it('fits three incidents with long causes, the charts and the map into 1440x900', () => {
    const reportedError = `java.lang.IllegalStateException: ${'no exchange rate for CHF '.repeat(12)}(Rates.java:41)`
    const vary = ({ [allFindings]: found, '/alerts': alerts }) => {
      const slow = slowIn(found.active)
      alerts.firing = []
      found.active = ['billing', 'mailer', 'GID_order_fulfilment_europe_west_priority'].map((group) => ({
        ...slow,
        id: group,
        groups: [group],
        title: slow.title.replace('shipping', group).replace(slow.consumers[0], '10.244.13.207@31877#8812377461230091'),
        values: { ...slow.values, reportedError, reportedCount: '9', reportedOf: '12' },
        evidence: [{ code: 'reported-error', text: reportedError, page: '' }],
      }))
    }
    const test = async (page) => {
      await page.locator('[data-node="application:billing"][data-tone=warn]').waitFor()
      await control(page, 'reported').getByText('Most common error:').nth(2).waitFor()
      await control(page, 'traffic').locator('canvas').nth(2).waitFor()
      await settled(page)
      await screenshot(page, 'overview-three')
      assert.equal(await page.locator('.overview').evaluate((e) => e.scrollHeight - e.clientHeight), 0)
    }
    return inIncident('/', test, { vary, viewport: { width: 1440, height: 900 } })
  })
  it('shows the owning team, and filters by it', () => {
    const vary = (responses) => {
      const { [allFindings]: found, '/alerts': alerts } = responses
      const slow = slowIn(found.active)
      found.teams = { [slow.id]: 'logistics' }
      alerts.firing.find((l) => l.alarm.rule === 'dead-letters').alarm.team = 'logistics'
      responses[allFindings + '&team=misspelled'] = { ...found, active: [] }
      responses[allFindings + '&team=logistics'] = { ...found, active: [slow] }
    }
    const test = async (page) => {
      await finding(page, 'consumer-slow').getByText('logistics').waitFor()
      await control(page, 'team-filter').fill('logistics')
      await page.keyboard.press('Enter')
      await finding(page, 'no-consumers').waitFor({ state: 'detached' })
      await finding(page, 'consumer-slow').waitFor()
      assert.deepEqual(await control(page, 'finding', 'team').allTextContents(), ['logistics', 'logistics'])
      assert.match(page.url(), /team=logistics/)
      await screenshot(page, 'overview-team')
      await page.goto('/?team=misspelled')
      await control(page, 'unknown-team').waitFor()
      await control(page, 'unknown').waitFor()
    }
    return inIncident('/', test, { vary })
  })
  it('opens the review of an ended finding', () =>
    inIncident('/', async (page, { [allFindings]: found }) => {
      await control(page, 'ended').locator('summary').click()
      const [request] = await Promise.all([
        page.waitForRequest(/api\/v1\/review/),
        control(page, 'ended').locator('li a').first().click(),
      ])
      const [got, link] = [request.url(), found.ended[0].next.page].map((url) => new URL(url, page.url()).searchParams)
      for (const bound of ['from', 'to']) assert.ok(Math.abs(got.get(bound) - link.get(bound)) < 1000, bound)
      assert.equal(got.get('group'), found.ended[0].groups[0])
    }))
  for (const [group, button] of Object.entries({ undone: 'undo', forgotten: 'forget' }))
    it(`marks a finding as normal, and removes the mark with ${button}`, () =>
      inShop(`/groups/${group}`, async (page) => {
        const kind = 'subscriptions-differ'
        const { active } = await until(node, `/findings?group=${group}`, (f) => f.active.some((x) => x.kind === kind))
        await control(finding(page, kind), 'evidence').locator('summary').click()
        const [path] = await posted(page, control(finding(page, kind), 'normal'))
        assert.equal(path, `/findings/${active.find((f) => f.kind === kind).id}/normal`)
        await finding(page, kind).waitFor({ state: 'detached' })
        await control(page, 'marks').locator('summary').click()
        await screenshot(page, 'finding-marked')
        assert.deepEqual(await posted(page, control(page, button)), [`/groups/${group}/normal/forget`, { kind }])
        await control(page, 'marks').waitFor({ state: 'detached' })
        await control(page, 'marked').waitFor({ state: 'detached' })
      }))
  it('changes a deadline', () =>
    inShop('/groups/billing', async (page) => {
      for (const [mode, deadline] of Object.entries({ declared: '90s', idle: 'idle', learned: 'learned' })) {
        await control(page, 'edit-deadline').click()
        await control(page, 'deadline-mode').selectOption(mode)
        if (mode === 'declared') {
          await control(page, 'deadline-wait').fill('14s')
          assert.ok(await control(page, 'confirm').isDisabled())
          await screenshot(page, 'deadline-dialog')
          await control(page, 'deadline-wait').fill('1.5 min')
        }
        assert.deepEqual(await confirm(page), ['/groups/billing/deadline', { deadline }])
        // The default applies until the group has a history.
        const sources = mode === 'learned' ? [mode, 'default'] : [mode]
        await page.locator(sources.map((s) => `[data-test=deadline][data-source=${s}]`).join()).waitFor()
      }
    }))
  it('shows the ledgers of a group and a topic', () => {
    const vary = ({ [shippingFindings]: { group }, '/findings?topic=parcels': { topic } }) => {
      Object.assign(group, { waiting: 9, delivered: 32, ledger: { ...group.ledger, filtered: 14, retried: 4 } })
      Object.assign(topic.ledger, { scheduled: [0, 0, 12, 0, 0, 0], transactional: 9, committed: 8, rolledBack: 1 })
      topic.rejections = [{ code: 13, count: 3, reason: hostile.body }]
    }
    const test = async (page) => {
      const entries = async () => {
        await control(page, 'ledger').waitFor()
        const all = page.locator('[data-test=ledger] [data-row]')
        return all.evaluateAll((all) => all.map((x) => x.dataset.row).join(' '))
      }
      assert.equal(await entries(), 'acknowledged filtered retried waiting delivered')
      await page.goto('/topics/parcels')
      assert.equal(await entries(), 'stored rejected-13 scheduled-2 transactional committed rolledBack')
      await noMarkup(page)
      await screenshot(page, 'topic-ledger')
    }
    return inIncident('/groups/shipping', test, { vary })
  })
  for (const locale of ['en-GB', 'zh-CN'])
    for (const colorScheme of ['light', 'dark'])
      it(`is accessible in ${locale}, ${colorScheme}`, () => {
        const test = async (page) => {
          for (const [name, path] of Object.entries({ overview: '/', group: '/groups/shipping' })) {
            if (path !== '/') await page.goto(path)
            await finding(page, 'consumer-slow').waitFor()
            if (path === '/') await finding(page, 'consumer-slow').click()
            await page.locator('canvas').first().waitFor()
            await settled(page)
            assert.deepEqual(await cutOff(page), [])
            await screenshot(page, `findings-${name}-${locale}-${colorScheme}`)
            assert.deepEqual(await axeViolations(page), [])
          }
        }
        return inIncident('/', test, { locale, colorScheme, axe: true })
      })
  it('the overview links a slow consumer to its statistics', () =>
    inIncident('/', async (page, responses) => {
      await finding(page, 'consumer-slow').click()
      await control(page, 'incident').locator('.statements a[href*="tab=members"]').click()
      await page.waitForURL(/\/groups\/shipping\?.*tab=members/)
      await rows(page).getByText(slowIn(responses[allFindings].active).consumers[0]).waitFor()
      await page.waitForFunction(() => document.getElementById('tabs').getBoundingClientRect().top < innerHeight - 200)
    }))
  it('the overview starts with the problems, each one click from its next step', () =>
    inIncident('/', async (page, responses) => {
      const found = responses[allFindings]
      const slow = slowIn(found.active)
      await finding(page, 'consumer-slow').getByRole('link').click()
      await page.waitForURL(/\/groups\/shipping\?.*tab=check/)
      await finding(page, 'consumer-slow')
        .getByText(slow.title.replace(/^shipping: /, ''))
        .waitFor()

      Object.assign(found, { active: times(100, (i) => ({ ...slow, id: `pace-${i}` })), omitted: 30 })
      await page.goto('/')
      await finding(page, 'consumer-slow').nth(99).waitFor()
      await control(page, 'findings').getByText('30 more are listed on the group and topic pages').waitFor()
    }))
  it('shows the same backlog everywhere on a page', () => {
    const vary = (responses) => {
      const shipping = { ...responses[shippingFindings].snapshot.groups[0], lagMessages: 109 }
      for (const path of [allFindings, shippingFindings])
        responses[path].snapshot = { lagMessages: 109, groups: [shipping] }
      slowIn(responses[allFindings].active).backlog = 109
    }
    const test = async (page) => {
      await control(page, 'state').getByText('109 messages behind').waitFor()
      await page.getByRole('img', { name: 'Backlog: messages 109' }).waitFor()
      await page.goto('/')
      await finding(page, 'consumer-slow').click()
      await page.getByRole('img', { name: 'Backlog: messages 109' }).waitFor()
    }
    return inIncident('/groups/shipping', test, { vary })
  })
  it('links the overview’s counts to filtered lists', () => {
    const test = async (page) => {
      await page.locator('[data-test=totals] a', { hasText: 'topics without consumers' }).click()
      await page.getByRole('row', { name: /audit-log/ }).waitFor()
      assert.equal(await page.getByRole('row', { name: /parcels/ }).count(), 0)
      await page.goBack()
      await page.locator('[data-test=totals] a', { hasText: 'groups behind' }).click()
      await page.getByRole('row', { name: /audit/ }).waitFor()
      assert.equal(await page.getByRole('row', { name: /mailer/ }).count(), 0)
    }
    return inIncident('/', test, { vary: (responses) => (responses['/overview'].behind = 2) })
  })
  it('a review lists problems, counts and keys, and says when it is incomplete', async () => {
    const vary = ({ '/review': { review, messages } }) => {
      Object.assign(review, { complete: true, notes: [], findings: [slowIn(review.findings)] })
      review.impact = [{ ...review.impact[0], deadLettered: 0, retried: 12, late: 10_240 }]
      messages.splice(5)
    }
    const inEnglish = async (page, { '/review': { review, messages } }) => {
      await control(page, 'answer')
        .getByText('1 problem found. Affected messages: 0 dead-lettered, 12 retried')
        .waitFor()
      await finding(page, 'consumer-slow').waitFor()
      await screenshot(page, 'review')
      await page.getByRole('tab', { name: 'Messages' }).click()
      await page.getByRole('link', { name: messages[0].keys[0], exact: true }).waitFor()
      await page.getByText('Showing 5 of').waitFor()
      await screenshot(page, 'review-messages')
      await control(page, 'export').click()
      assert.match(
        await page.getByRole('menuitem', { name: 'CSV' }).getAttribute('href'),
        /review\/export\?from=\d+&to=\d+&format=csv$/,
      )
      Object.assign(review, { complete: false, notes: [{ code: 'too-many-messages', values: {}, text: 'Too many.' }] })
      await page.goto('/review')
      await control(page, 'answer').getByText('at least').waitFor()
      await control(page, 'notes').getByText('Too many.').waitFor()
      await screenshot(page, 'review-many')
    }
    await inIncident('/review', inEnglish, { vary })
    const inChinese = async (page) => {
      await control(page, 'answer').getByText('发现 1 个问题').waitFor()
      await screenshot(page, 'review-zh')
    }
    await inIncident('/review', inChinese, { vary, locale: 'zh-CN', colorScheme: 'dark' })
  })
})
