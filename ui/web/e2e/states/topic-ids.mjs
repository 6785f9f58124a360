import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { describe, it } from 'node:test'
import { axeViolations, screenshot } from '../helpers.mjs'
import { bin } from '../node.mjs'
import { edit } from '../proxy.mjs'
import { until } from '../shop.mjs'
import { control, node, posted, themes, times, visit } from './context.mjs'

describe('the business IDs of a topic', () => {
  const contrail = (args, input) => execFileSync(bin('contrail'), [...args, '--broker', node.broker], { input })
  const path = '/topics/parcels?tab=ids'
  const inThemes = async (name, test, responses) => {
    for (const [colorScheme, locale] of themes) {
      const show = async (page) => {
        await test(page)
        assert.deepEqual(await axeViolations(page), [])
        await control(page, 'business-ids').scrollIntoViewIfNeeded()
        await screenshot(page, `topic-ids-${name}-${colorScheme}`)
      }
      await visit(path, show, { colorScheme, locale, responses })
    }
  }

  it('shows the indexed fields and the gaps, and changes the fields', async (t) => {
    contrail(['topic', 'create', 'parcels'])
    t.after(() => node.api('/definitions/delete', { topics: ['parcels'] }))
    await inThemes('empty', (page) => control(page, 'id-fields').waitFor())

    const order = (i) =>
      JSON.stringify({ orderSn: `SN-${i}`, ...(i % 4 === 0 && { items: [{ skuId: 7 }, { skuId: 8 }] }) })
    contrail(
      ['produce', 'parcels'],
      [...times(8, order), 'left at the front door', '{"userId": "13800138000"}'].join('\n'),
    )
    await until(node, '/topics/parcels/ids', (ids) => ids.messages === 10)
    await inThemes('found', async (page) => {
      await control(page, 'gaps').locator('[data-code=unreadable]').waitFor()
      await control(page, 'gaps').locator('[data-code=withheld]').waitFor()
      const rows = await control(page, 'fields').locator('tbody tr').allInnerTexts()
      assert.deepEqual(
        rows.map((row) => row.trim().split(/\s+/)),
        [
          ['orderSn', '8', '80%'],
          ['items[].skuId', '2', '20%'],
        ],
      )
    })
    const disabled = { '/topics/parcels/ids': edit((ids) => ({ ...ids, enabled: false })) }
    await inThemes(
      'disabled',
      (page) => control(page, 'business-ids').getByText('trail.businessIds').waitFor(),
      disabled,
    )

    await visit(path, async (page) => {
      await control(page, 'id-fields').click()
      await control(page, 'dialog', 'idFields').fill('order_sn, waybil')
      await screenshot(page, 'topic-ids-form')
      const [, request] = await posted(page, control(page, 'save'))
      assert.deepEqual(request.topics, [{ name: 'parcels', idFields: 'order_sn, waybil' }])
      assert.match(await control(page, 'business-ids').locator('.warn').innerText(), /of waybil is/)
    })
  })
})
