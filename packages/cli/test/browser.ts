import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core'
import { until } from '../../test-support/src/until.ts'

// The system's Chromium for tests. Set SCREENSHOTS to a folder to save screenshots there. Do not give
// `waitForFunction` a string: the page's Content Security Policy refuses it unless the first attempt
// succeeds.

const executablePath = [
  process.env.CHROMIUM ?? '',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
].find(existsSync)

/** The reason to skip a test that needs a browser. */
export const withoutBrowser: string | false =
  executablePath === undefined && 'no Chromium here: install it, or set CHROMIUM to its path'
const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core'), 'utf8')

export function launchBrowser(): Promise<Browser> {
  // These flags keep Chromium from contacting any host but the one under test. Playwright adds --no-sandbox.
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--no-first-run',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
  ]
  return chromium.launch({ executablePath: executablePath!, args })
}

/** For steps that a busy machine may slow down. */
export const patient = { timeout: 60_000 }

/** Opens an empty page in a window of its own. Each step may take as long as a busy machine needs. */
export async function openPage(browser: Browser, options: BrowserContextOptions): Promise<Page> {
  const page = await browser.newPage(options)
  page.setDefaultTimeout(patient.timeout)
  return page
}

/** Waits until the text is visible. Other places, such as a notice, may show it too. */
export function shows(
  place: Page | Locator,
  text: string | RegExp,
  options?: { exact: boolean },
): Promise<void> {
  return place.getByText(text, options).filter({ visible: true }).first().waitFor(patient)
}

/** Fails if the page stays wider than its window. After a resize, charts take a frame to follow. */
export async function assertFits(page: Page): Promise<void> {
  let excess = 0
  const fits = async () => {
    excess = (await page.evaluate('document.documentElement.scrollWidth - innerWidth')) as number
    return excess <= 0
  }
  await until(fits, () => `${page.url()} is ${excess} px wider than the window`)
}

export async function keepPicture(page: Page, name: string): Promise<void> {
  const folder = process.env.SCREENSHOTS
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true })
}

interface Violation {
  id: string
  nodes: { html: string; failureSummary: string }[]
}

/** Lists the barriers that axe finds for people who use a keyboard or a screen reader, or have weak eyes. */
export async function barriers(page: Page, ...onlyRules: string[]): Promise<string[]> {
  if (!(await page.evaluate(`'axe' in globalThis`))) await page.evaluate(axeSource)
  const options = { resultTypes: ['violations'], ...(onlyRules.length > 0 && { runOnly: onlyRules }) }
  const { violations } = (await page.evaluate(`axe.run(${JSON.stringify(options)})`)) as {
    violations: Violation[]
  }
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(node => `${id}: ${node.html} ${node.failureSummary}`),
  )
}
