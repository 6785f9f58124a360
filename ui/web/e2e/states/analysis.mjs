import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { screenshot } from '../helpers.mjs'
import { edit } from '../proxy.mjs'
import { control, inShop, received, times } from './context.mjs'

describe('analysis and map', () => {
  it('shows common attributes, and selects messages on the heat map', () =>
    inShop('/nope', async (page) => {
      const { text, findings } = await received(page, '/analysis?set=retried&last=6h', /api\/v1\/compare/)
      await control(page, 'answer').getByText(text).waitFor()
      assert.ok(findings.length > 1)
      assert.equal(await page.locator('[data-test=findings] tbody tr').count(), findings.length)
      await screenshot(page, 'analysis')
      const map = await page.locator('[data-test=heatmap] svg').boundingBox()
      const request = page.waitForRequest((r) => r.url().includes('set=box'))
      await page.mouse.move(map.x + map.width * 0.7, map.y + 4)
      await page.mouse.down()
      await page.mouse.move(map.x + map.width * 0.85, map.y + 60, { steps: 4 })
      await page.mouse.up()
      assert.match((await request).url(), /least=\d+&most=\d+/)
      await control(page, 'box').waitFor()
      await page.reload()
      await control(page, 'box').waitFor()
    }))
  it('draws no conclusion from insufficient data', () =>
    inShop('/analysis?set=duplicated&last=6h', async (page, responses) => {
      responses['/compare?set=filtered'] = edit(() => ({ outcome: 'alike', text: 'Nothing is much more frequent.' }))
      await control(page, 'answer')
        .getByText(/There are no messages that were delivered several times|Not known/)
        .waitFor()
      await control(page, 'set-filtered').click()
      await control(page, 'answer').getByText('Nothing is much more frequent').waitFor()
      await page.goto('/analysis?from=1000000000000&to=1000000900000')
      await page.getByText('no longer kept').first().waitFor()
    }))
  it('the map summarizes failures, and focuses on a clicked node', () =>
    inShop('/map?last=6h&level=groups', async (page) => {
      assert.match(
        await control(page, 'answer').textContent(),
        /^billing fails on the first attempt for 42% of messages from orders. No consumer group read from .*audit-log/,
      )
      await screenshot(page, 'map')
      await page.locator('[data-node="topic:payments"]').waitFor()
      await page.locator('[data-node="group:billing"]').click()
      await page.getByText('Focused on billing').waitFor()
      const nodes = page.locator('[data-test=map] [data-node]:not([data-node^="producer:"])')
      assert.deepEqual((await nodes.evaluateAll((all) => all.map((n) => n.dataset.node))).sort(), [
        'group:billing',
        'topic:orders',
      ])
      await page.reload()
      await page.getByRole('link', { name: 'Open billing' }).waitFor()
      await page.getByRole('button', { name: 'Remove filter billing' }).click()
      await page.locator('[data-node="topic:payments"]').waitFor()
    }))
  it('the map fits the window, and hides guesses until they are requested', () => {
    const withProofs = edit(({ map }) => {
      const line = map.lines.find((l) => l.toKind === 'group')
      const sends = (proof, to) => ({ ...line, fromKind: 'group', from: line.to, toKind: 'topic', to, proof })
      const more = ['keys', 'process', 'host'].map((proof) => sends(proof, `by-${proof}-${'x'.repeat(30)}`))
      const nodes = [...map.nodes, ...more.map((l) => ({ ...map.nodes[0], kind: 'topic', name: l.to }))]
      return { map: { ...map, nodes, lines: [...map.lines.filter((l) => l.proof === 'recorded'), ...more] } }
    })
    const test = async (page) => {
      await page.locator('[data-node^="topic:by-keys"]').waitFor()
      const dashed = page.locator('[data-test=map] .line[stroke-dasharray]')
      assert.equal(await dashed.count(), 0)
      await page.getByRole('button', { name: 'Show 2 guesses' }).click()
      await page.locator('[data-node^="topic:by-host"]').waitFor()
      assert.equal(await dashed.count(), 2)
      assert.deepEqual(await page.locator('.way:has([stroke-dasharray]) text').allTextContents(), ['guess', 'guess'])
      const scrolls = (e) => e.scrollWidth > e.clientWidth || e.scrollHeight > e.clientHeight
      assert.equal(await page.locator('[data-test=map]').evaluate(scrolls), false)
    }
    return inShop('/map?last=6h&level=groups', test, {
      responses: { '/map': withProofs },
      viewport: { width: 900, height: 700 },
    })
  })
  it('a map of two thousand connections draws the busiest, and lists all', () => {
    const company = edit(({ map }) => {
      const line = map.lines.find((l) => l.toKind === 'group')
      const lines = times(2000, (i) => ({ ...line, from: `events-${i >> 1}`, to: `readers-${(i * 7) % 90}` }))
      const named = (kind, name) => ({ ...map.nodes[0], kind, name })
      const nodes = [
        ...times(1000, (i) => named('topic', `events-${i}`)),
        ...times(90, (i) => named('group', `readers-${i}`)),
      ]
      return { map: { lines, nodes, linesLeftOut: 811 } }
    })
    const test = async (page) => {
      await page.getByText('The map shows the 80 busiest of 2').waitFor()
      await screenshot(page, 'map-many')
      assert.equal(await page.locator('[data-test=map] .way').count(), 80)
    }
    return inShop('/map?last=6h&level=groups', test, { responses: { '/map': company } })
  })
})
