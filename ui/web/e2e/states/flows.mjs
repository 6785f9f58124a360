import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { before, describe, it } from 'node:test'
import { act, axeViolations, cutOff, screenshot, settled } from '../helpers.mjs'
import { edit } from '../proxy.mjs'
import { until } from '../shop.mjs'
import { confirm, control, node, noMarkup, posted, rows, themes, times, visit } from './context.mjs'

// Of 80 full carts, the last 20 never reach receipts. The group checkout dead-letters 5 of them, and acknowledges the rest.
// The API sends both messages, so no group can be inferred.
describe('flows page', () => {
  const link = 'topic=carts/full&next=receipts'
  const keyOf = (i) => `cart-${i >= 75 ? 'broken' : ''}${createHash('sha1').update(`${i}`).digest('hex').slice(0, 12)}`
  before(async () => {
    await node.api('/definitions/apply', {
      mode: 'create',
      topics: ['carts', 'receipts', 'unused'].map((name) => ({ name, queues: 1 })),
    })
    for (let i = 0; i < 80; i++) {
      await node.api('/topics/carts/send', { body: '{}', keys: keyOf(i), tag: 'full' })
      if (i < 60) await node.api('/topics/receipts/send', { body: '{}', keys: keyOf(i) })
    }
    node.stage(['consume topic=carts group=checkout instance=checkout retries=0 fail=cart-broken'])
    await until(node, '/groups', ({ groups }) => groups.some((g) => g.name === 'checkout'))
    const has = (s, reason, keys) => s.reasons.some((r) => r.reason === reason && r.keys === keys)
    await until(node, `/flows/stopped?${link}&group=checkout`, (s) => has(s, 'consumed', 15) && has(s, 'dead', 5))
  })

  it('opens from a topic, and lists the stopped keys with the keyboard', () =>
    visit('/topics/carts', async (page) => {
      await act(page, page.locator('.head a', { hasText: 'View flow' }))
      await control(page, 'answer').getByText('20 of 80 keys').waitFor()
      await page.getByRole('button', { name: 'receipts' }).press('Enter')
      await control(page, 'summary').getByText('20 keys').waitFor()
      assert.equal(new URL(page.url()).searchParams.get('next'), 'receipts')
      assert.equal(await control(page, 'replay').count(), 0)
      await control(page, 'group-choice').getByRole('combobox').fill('checkout')
      await page.keyboard.press('Enter')
      await page.locator('[data-reason=dead]').press('Enter')
      await page.getByRole('link', { name: keyOf(60) }).waitFor({ state: 'detached' })
      const dead = await rows(page).getByRole('link', { name: 'Dead-lettered' }).first().getAttribute('href')
      assert.equal(dead, `/dlq/checkout?key=${keyOf(75)}`)
      await control(page, 'export').click()
      const file = await page.request.get(await page.getByRole('menuitem', { name: 'CSV' }).getAttribute('href'))
      assert.equal((await file.text()).match(/^cart-/gm).length, 5)
      await page.keyboard.press('Escape')
      await page.getByRole('menu').waitFor({ state: 'detached' })
      await page.keyboard.press('Escape')
      await control(page, 'stopped').waitFor({ state: 'detached' })
      assert.equal(new URL(page.url()).search, '?topic=carts')
    }))

  for (const [colorScheme, locale] of themes)
    it(`marks estimates, and keeps the keys in view below 100 steps (${locale})`, () => {
      const long = edit(({ funnels: [f] }) => {
        const [first, real] = f.rows
        const step = (i) => ({ topic: `step-${i}-${'long'.repeat(i % 9)}`, tag: i % 7 ? '' : '<img src=x>' })
        const more = times(98, (i) => ({ ...real, step: step(i), depth: 1 + (i % 9), exact: false, oneIn: 1024 }))
        return { funnels: [{ ...f, rows: [first, ...more, real], truncated: true }] }
      })
      const test = async (page) => {
        await rows(page).first().waitFor()
        await page
          .locator('[data-step="step-1-long"]')
          .getByText(/^~61.440$/)
          .waitFor()
        await settled(page)
        for (const part of [page.locator('[data-step=receipts]'), rows(page).first()]) {
          const { y, height } = await part.boundingBox()
          assert.ok(y > 0 && y + height < 768, `at ${y}`)
        }
        await noMarkup(page)
        assert.deepEqual([...(await axeViolations(page)), ...(await cutOff(page))], [])
        await screenshot(page, `flows-many-${colorScheme}`)
      }
      const viewport = { width: 1024, height: 768 }
      return visit(`/flows?${link}&group=checkout`, test, {
        responses: { '/flows': long },
        axe: true,
        colorScheme,
        locale,
        viewport,
      })
    })

  it('says why a topic has no flow', () =>
    visit('/flows?topic=unused', async (page) => {
      await control(page, 'obstacle').getByText('unused has no messages').waitFor()
      await screenshot(page, 'flows-obstacle')
    }))

  it('saves the alert rule with one click, and its form keeps every field', () =>
    visit(`/flows?${link}`, async (page) => {
      const { rule } = await node.api(`/flows/stopped?${link}`)
      assert.deepEqual(await posted(page, control(page, 'notify')), ['/alerting', { rules: [{ rule, ifVersion: 0 }] }])
      await control(page, 'rule').waitFor()
      await control(page, 'no-receiver').waitFor()
      await screenshot(page, 'flows-notify')
      await page.reload()
      await page.getByRole('link', { name: 'View alert rule' }).click()
      await control(page, 'edit').click()
      await control(page, 'otherTag').fill('printed')
      await control(page, 'keyPrefix').fill('cart-')
      await screenshot(page, 'flows-rule')
      const [saved] = await Promise.all([
        page.waitForRequest((r) => r.method() === 'POST' && r.url().endsWith('/alerting')),
        control(page, 'save').click(),
      ])
      assert.deepEqual(saved.postDataJSON().rules[0].rule, { ...rule, otherTag: 'printed', keyPrefix: 'cart-' })
      await page.locator('.panel').getByText('printed', { exact: true }).waitFor()
    }))

  it('replays the consumed messages with the selection of the server', () =>
    visit(`/flows?${link}&group=checkout&from=${Date.now() - 3600e3}`, async (page) => {
      const { replay } = await node.api(`/flows/stopped?${link}&group=checkout`)
      await control(page, 'replay').click()
      const [, previewed] = await posted(page, control(page, 'preview'))
      assert.deepEqual(previewed.selection, replay)
      await control(page, 'plan').getByText('15 messages will be delivered to checkout').waitFor()
      assert.equal((await confirm(page))[0], '/groups/checkout/replays')
      await page.getByText('Stopped keys of a flow').waitFor()
    }))
})

// Of 40 invoices without keys, the last 10 never reach vouchers. One more invoice has a body that cannot be indexed.
describe('flows page with business IDs', () => {
  const link = 'topic=invoices&next=vouchers'
  const numberOf = (i) => `17900000000000${10000 + 37 * i}`
  before(async () => {
    await node.api('/definitions/apply', {
      mode: 'create',
      topics: ['invoices', 'vouchers'].map((name) => ({ name, queues: 1 })),
    })
    for (let i = 0; i < 40; i++) {
      await node.api('/topics/invoices/send', { body: `{"orderSn":${numberOf(i)}}` })
      if (i < 30) await node.api('/topics/vouchers/send', { body: `{"data":{"order_no":"${numberOf(i)}"}}` })
    }
    await node.api('/topics/invoices/send', { body: 'an invoice in free text' })
    await until(node, '/flows?topic=invoices', ({ funnels }) => funnels[0]?.rows[1].missing === 10)
  })

  for (const [colorScheme, locale] of themes)
    it(`names the fields, shows the values and offers the scan (${locale})`, () => {
      const test = async (page) => {
        await page.getByRole('link', { name: numberOf(39) }).waitFor()
        assert.deepEqual(await control(page, 'id-field').allTextContents(), ['orderSn', 'data.order_no'])
        const scan = control(page, 'stopped').locator('[data-note=unindexed-earlier] a')
        assert.match(await scan.getAttribute('href'), /^\/topics\/invoices\/search/)
        await settled(page)
        assert.deepEqual([...(await axeViolations(page)), ...(await cutOff(page))], [])
        await screenshot(page, `flows-ids-${colorScheme}`)
      }
      return visit(`/flows?${link}`, test, { colorScheme, locale })
    })
})
