import type { Page } from 'playwright-core'
import { patient } from '../browser.ts'

/**
 * Opens `paths`, and every page that the sidebar or a tab leads to from there. Yields each path once its page
 * has loaded. A new page is thus found without a change of the tests.
 */
export async function* allPages(
  page: Page,
  origin: string,
  paths: readonly string[],
): AsyncGenerator<string> {
  const found = new Set(['/', ...paths])
  for (const path of found) {
    await page.goto(origin + path)
    await untilLoaded(page)
    for (const link of await page.locator('nav:not(.crumbs, .path) a').all()) {
      const href = new URL((await link.getAttribute('href'))!, page.url()).href
      if (href.startsWith(origin) && !href.includes('?')) found.add(href.slice(origin.length) || '/')
    }
    yield path
  }
}

export async function untilLoaded(page: Page): Promise<void> {
  await page.locator('.freshness:not(.waiting)').waitFor(patient)
  const placeholder = page.getByText(/^(Loading|Planning|Checking|Searching|Reading|Looking)[\w ]* …$/)
  await placeholder.first().waitFor({ ...patient, state: 'detached' })
}
