import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { act, axeViolations, screenshot } from '../helpers.mjs'
import { edit } from '../proxy.mjs'
import { confirm, control, inShop, node, rows, shopIsOpen, visit } from './context.mjs'

describe('reconciliation page', () => {
  const path = '/reconciliation?group=billing&topic=orders&last=6h'
  it('opens from a group, and lists and exports a row', () => {
    const test = async (page) => {
      await act(page, page.locator('.head a', { hasText: 'Reconcile' }))
      await control(page, 'answer').getByText('220 of 526 messages were dead-lettered').waitFor()
      await page.getByRole('button', { name: 'Dead-lettered' }).click()
      await page
        .getByRole('link', { name: /^unpaid-/ })
        .first()
        .waitFor()
      assert.deepEqual(await axeViolations(page), [])
      await screenshot(page, 'reconciliation')
      await control(page, 'export').click()
      assert.match(
        await page.getByRole('menuitem', { name: 'CSV' }).getAttribute('href'),
        /reconciliation\/export\?topic=orders&group=billing&from=\d+&to=\d+&row=dead&format=csv$/,
      )
    }
    return inShop('/groups/billing?last=6h', test, { axe: true })
  })
  it('looks up pasted keys', () =>
    inShop(path + '&tab=keys', async (page) => {
      await control(page, 'keys').fill('order-1\n<b>lost</b>\norder-2')
      await control(page, 'look-up').click()
      await control(page, 'answer').getByText('Keys that billing consumed: 2 of 3.').waitFor()
      await screenshot(page, 'reconciliation-keys')
      await page.getByRole('button', { name: 'Not sent' }).click()
      await page.getByRole('link', { name: 'order-1' }).waitFor({ state: 'detached' })
      await page.getByRole('link', { name: '<b>lost</b>' }).waitFor()
    }))
  it('offers a scan for a key that a masked field may have', () => {
    const responses = {
      'POST /reconciliation/keys': edit(({ fates, fromMicros, toMicros }) => ({
        fates: [{ ...fates[0], fate: 'unknown', reason: 'hidden-id' }],
        unindexed: ['hidden', 'unreadable'].map((reason) => ({ topic: 'orders', reason, fromMicros, toMicros })),
      })),
    }
    const test = async (page) => {
      await control(page, 'keys').fill('lost-1')
      await control(page, 'look-up').click()
      const scan = await control(page, 'unindexed').getByRole('link').getAttribute('href')
      assert.equal(new URL(scan, page.url()).searchParams.get('text'), 'lost-1')
    }
    return inShop(path + '&tab=keys', test, { responses })
  })
  it('previews what a shorter retention of daily statements deletes', async () => {
    const schedule = { topic: 'orders', group: 'billing', zone: 'UTC' }
    await shopIsOpen()
    await node.api('/reconciliation/daily', schedule)
    const days = [{ day: '2026-01-31', statement: await node.api('/reconciliation?topic=orders&group=billing') }]
    const responses = {
      '/reconciliation/daily': edit(({ schedules }) => ({ schedules: [{ ...schedules[0], days }] })),
      'POST /reconciliation/daily': edit(() => ({ deleted: 20 })),
    }
    const test = async (page) => {
      await rows(page).first().waitFor()
      await screenshot(page, 'reconciliation-daily-zh')
      await control(page, 'keep').click()
      await control(page, 'days').fill('10')
      await control(page, 'preview').getByText('20 份对账单将被永久删除').waitFor()
      assert.deepEqual(await confirm(page), ['/reconciliation/daily', { ...schedule, keepDays: 10 }])
    }
    await visit(path + '&tab=daily', test, { responses, locale: 'zh-CN', colorScheme: 'dark' })
  })
})
