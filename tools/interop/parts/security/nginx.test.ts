// The dashboard behind a real nginx.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { launchBrowser, openPage, shows, withoutBrowser } from '../../../../packages/cli/test/browser.ts'
import { startNginx } from '../../../../packages/cli/test/nginx.ts'
import { temporaryFolder } from '../../../../packages/test-support/src/embedded-server.ts'
import { freePort } from '../../../../packages/test-support/src/free-ports.ts'
import { program, without } from '../../peers.ts'
import { runProgram } from '../../programs.ts'

const skip = withoutBrowser || without('nginx')
const nginx = program('nginx', 'bin', 'nginx')

const blocks = {
  'the defaults': ['', 'location / { proxy_pass UPSTREAM; }'],
  'the Host header': ['', 'location / { proxy_set_header Host $http_host; proxy_pass UPSTREAM; }'],
  'a path that nginx removes': [
    '/kafka',
    'location /kafka/ { proxy_set_header X-Forwarded-Prefix /kafka; proxy_pass UPSTREAM/; }',
  ],
} as const

for (const [name, [path, block]] of Object.entries(blocks))
  test(`with ${name}, the error suggests setting publicUrl, and the dashboard works fully once it is set`, {
    skip,
  }, async () => {
    await using cluster = await startCluster()
    await using browser = await launchBrowser()
    for (const isConfigured of [false, true]) {
      await using parts = new AsyncDisposableStack()
      const port = await freePort()
      // Browsers resolve this name to the loopback address. To the dashboard it is a foreign host.
      const url = `http://tools.localhost:${port}${path}`
      const tokenFile = join(parts.use(await temporaryFolder()).path, 'token')
      const dashboard = new Dashboard(
        {
          cluster: 'proxied',
          host: '127.0.0.1',
          port: 0,
          readOnly: false,
          servers: [{ name: 'server-1', address: cluster.zookeeperConnect }],
          bootstrapServers: cluster.bootstrapServers,
          ...(isConfigured && { publicUrl: url, tokenFile }),
        },
        {
          clock: nodeClock,
          disk: nodeDisk,
          network: nodeNetwork,
          random: nodeRandom,
          log: silentLog,
        },
      )
      const upstream = `http://127.0.0.1:${await dashboard.start()}`
      parts.defer(() => dashboard.stop())
      parts.use(await startNginx(nginx, port, block.replace('UPSTREAM', upstream)))
      const page = parts.use(await openPage(browser, {}))
      const response = await page.goto(
        `${url}/topics${isConfigured ? `?token=${readFileSync(tokenFile, 'utf8').trim()}` : ''}`,
      )
      if (response!.ok()) {
        await page.getByRole('button', { name: 'Create topic' }).first().click()
        await page.getByRole('dialog').getByLabel('Name').fill('shop.orders.v2')
        await page.getByRole('dialog').getByRole('button', { name: 'Create topic' }).click()
      }
      if (!isConfigured) {
        await shows(page, 'set publicUrl in dashboard.json')
        continue
      }
      await page.waitForURL(`${url}/topics/shop.orders.v2`)
      // A link on another site, as in a chat, needs no second login.
      await page.goto(`data:text/html,<a href="${url}/topics/shop.orders.v2">link</a>`)
      await page.getByRole('link').click()
      await page.getByRole('heading', { name: 'shop.orders.v2' }).waitFor()
      // The name of the cluster arrives with the live updates.
      await shows(page.locator('.brand'), 'proxied')
    }
  })

for (const file of globSync('packages/cli/test/dashboard/*.browser.test.ts'))
  test(`${file} passes when the dashboard is behind nginx under a path prefix`, { skip }, async () => {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env
    const { exitCode, stdout } = await runProgram(process.execPath, ['--test', file], {
      env: { ...env, NGINX_PROGRAM: nginx },
      timeoutMs: 20 * 60_000,
    })
    assert.equal(exitCode, 0, stdout)
  })
