// Opens a page on a running node and waits for some text to appear:
// BASE_URL=http://127.0.0.1:8080 node e2e/opens.mjs /topics orders
import { base, launch } from './helpers.mjs'

const [path, text] = process.argv.slice(2)
const browser = await launch()
try {
  const page = await browser.newPage()
  await page.goto(base + path)
  await page.getByText(text).first().waitFor({ timeout: 60_000 })
} finally {
  await browser.close()
}
