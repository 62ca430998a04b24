// Checks the site that `npm run docs` has built, as a reader uses it.
import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import {
  assertFits,
  barriers,
  keepPicture,
  launchBrowser,
  openPage,
  withoutBrowser,
} from '../../packages/cli/test/browser.ts'
import { root } from '../release/published.ts'
import { serveSite } from './serve.ts'

const built = join(root, 'site', 'dist')
const withoutSite = !existsSync(built) && 'the site has not been built: run `npm run docs` first'

/** Everyday questions, each with the pages that answer it. */
const questions: Readonly<Record<string, RegExp>> = {
  'how do I install': /guides\/(install|deployment)/,
  'which ports are used': /files-and-ports/,
  'leader election': /zookeeper-client|coordination/,
  'service discovery': /zookeeper-client|coordination/,
  'distributed lock': /zookeeper-client/,
  'commit offsets manually': /guides\/kafka-client/,
  'exactly once': /exactly-once/,
  'count in windows': /streams|count-in-windows/,
  'replace testcontainers': /guides\/testing/,
  'switch from kafkajs': /coming-from-kafkajs/,
  'send alerts to Slack': /notifications/,
  'custom alert rule': /notifications/,
  'consumer lag': /metrics/,
  'prometheus grafana': /metrics/,
  'renew certificates': /security/,
  'add a broker': /resizing/,
  'restore a backup': /backup/,
  'undelete a topic': /undelete/,
  'disk is full': /disks/,
  'rolling upgrade': /upgrading/,
  'stop the cluster': /running/,
  'wipe the data': /running/,
  'change ports': /files-and-ports/,
  'add partitions': /guides\/topics/,
  'maximum message size': /guides\/topics/,
  'browse and edit znodes': /guides\/znodes/,
  'turn on TLS and passwords': /guides\/security/,
  'what is unsupported': /compatibility/,
  'add a broker in Kubernetes': /kubernetes/,
  'empty a topic': /guides\/topics/,
  'raise the replication factor': /guides\/topics/,
  'disk usage': /guides\/topics/,
  'under-replicated partitions': /troubleshooting/,
  'endless rebalances': /troubleshooting/,
  'Kafka Connect': /connecting/,
  'why does my server start as standalone': /troubleshooting/,
  'set a quota on znodes': /guides\/znodes/,
  'purge old snapshots': /guides\/disks/,
  'enable four letter words': /guides\/metrics/,
  'auto create topics': /guides\/topics/,
  'set up TLS': /security|kafka-client/,
  'set the retention': /guides\/topics/,
  QuorumPeerMain: /coming-from-apache/,
  'broker settings': /reference\/settings/,
  'num.io.threads': /reference\/settings/,
  snapCount: /reference\/settings/,
}

describe('the site of the manual', { skip: withoutBrowser || withoutSite }, () => {
  let browser: Browser
  let site: Awaited<ReturnType<typeof serveSite>>

  before(async () => {
    site = await serveSite(0)
    browser = await launchBrowser()
  })
  after(() => Promise.all([browser.close(), site.close()]))

  async function visit(page: Page, path: string): Promise<void> {
    await page.goto(site.url + path)
    // The switch for dark mode gets its title when the page's scripts have taken over.
    await page.locator('.VPSwitchAppearance[title^=Switch]').first().waitFor({ state: 'attached' })
  }

  test('every link leads to a page and an anchor that exist', () => {
    const pages = new Map(
      globSync('**/*.html', { cwd: built }).map(path => [
        `/${path}`,
        readFileSync(join(built, path), 'utf8'),
      ]),
    )
    const dead = new Set<string>()
    for (const [path, html] of pages) {
      for (const [, href] of html.matchAll(/<a [^>]*?href="(?!https?:)([^"]*)"/g)) {
        const { pathname, hash } = new URL(href!, new URL(path, site.url))
        const target = pages.get(pathname.replace(/\/$/, '/index.html'))
        const hasAnchor = hash === '' || target?.includes(` id="${decodeURIComponent(hash.slice(1))}"`)
        if (target === undefined || !hasAnchor) dead.add(`${path}: ${href}`)
      }
    }
    assert.deepEqual([...dead], [])
    for (const library of ['kafka', 'kafkajs', 'zookeeper', 'streams', 'testing'])
      assert.ok(pages.has(`/api/vivarium/${library}.html`), `${library} has no API reference`)
  })

  for (const [width, colorScheme] of [
    [1280, 'light'],
    [400, 'dark'],
  ] as const) {
    test(`each kind of page fits into ${width} px and passes axe in the ${colorScheme} theme`, async () => {
      await using page = await openPage(browser, { viewport: { width, height: 800 }, colorScheme })
      const problems: string[] = []
      page.on('pageerror', error => problems.push(error.message))
      page.on('request', request => {
        if (!request.url().startsWith(site.url)) problems.push(`the page loads ${request.url()}`)
      })
      const paths = [
        'index',
        'docs/tutorials/monitoring',
        'docs/concepts/logs-to-alerts',
        'api/vivarium/kafka/avro',
        'docs/no-such-page',
      ]
      for (const path of paths) {
        await visit(page, `${path}.html`)
        await assertFits(page)
        await keepPicture(page, `site-${path.replaceAll('/', '-')}-${width}`)
        problems.push(...(await barriers(page)).map(barrier => `${path}: ${barrier}`))
      }
      assert.deepEqual(problems, [])
    })
  }

  test('the first search result answers each everyday question', async () => {
    await using page = await openPage(browser, {})
    await visit(page, 'docs/')
    await page.getByRole('button', { name: 'Search' }).click()
    const input = page.locator('#localsearch-input')
    const firstResult = page.locator('a.result').first()
    const misses: string[] = []
    for (const [question, answers] of Object.entries(questions)) {
      await input.fill('')
      await firstResult.waitFor({ state: 'detached' })
      await input.fill(question)
      const href = await firstResult.getAttribute('href')
      if (!answers.test(href!.split('#')[0]!)) misses.push(`${question}: ${href}`)
    }
    assert.deepEqual(misses, [])
  })
})
