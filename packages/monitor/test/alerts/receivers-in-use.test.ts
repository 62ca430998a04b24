import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { nodeLogFiles } from '@vivarium/log-feed'
import { createLog, kafkaLayout } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork } from '@vivarium/platform/node'
import { startCluster, type TestCluster } from '@vivarium/testing'
import type { MonitorConfig } from '../../src/config.ts'
import { Monitor } from '../../src/monitor.ts'

/** Starts a monitor. `says` waits until its log has a line. */
async function watch(cluster: TestCluster, more: Partial<MonitorConfig>) {
  const lines: string[] = []
  let wake = () => {}
  const sink = (line: string) => {
    lines.push(line)
    wake()
  }
  const log = createLog({ layout: kafkaLayout(), sink, wallMs: nodeClock.wallMs, name: 'Monitor' })
  const config = {
    cluster: 'c',
    servers: [{ name: 'server-1', address: cluster.zookeeperConnect }],
    brokers: [],
    bootstrapServers: cluster.bootstrapServers,
    stateDirectory: mkdtempSync(join(tmpdir(), 'vivarium-monitor-')),
    scrapeIntervalMs: 1_000,
    ...more,
  }
  const world = { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, log, files: nodeLogFiles }
  const monitor = new Monitor(config, world, error => assert.fail(error))
  await monitor.start()
  return {
    lines,
    async [Symbol.asyncDispose]() {
      await monitor.stop()
      rmSync(config.stateDirectory, { recursive: true })
    },
    async says(pattern: RegExp) {
      while (!lines.some(line => pattern.test(line)))
        await new Promise<void>(resolve => {
          wake = resolve
        })
    },
  }
}

const nobody = /No receiver is configured, so alerts appear only on the dashboard's Alerts page\. Fix: /

test('a monitor logs whether any receiver is configured, and works while alerts.json cannot be read', {
  timeout: 60_000,
}, async t => {
  await using cluster = await startCluster({ brokers: 1 })
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-alerts-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const alertsFile = join(folder, 'alerts.json')
  const service = createServer((_, response) => response.end()).listen(0, '127.0.0.1')
  t.after(() => service.close())
  await once(service, 'listening')
  const hostAndPort = `127.0.0.1:${(service.address() as AddressInfo).port}`
  const receivers = [{ url: `http://${hostAndPort}/`, form: 'alertmanager', minimum: 'critical' }] as const
  const told = new RegExp(`alerts\\.json is in effect: alerts go to ${RegExp.escape(hostAndPort)}\\b`)
  // Docker makes a folder in place of a file that is not there.
  mkdirSync(alertsFile)

  await using first = await watch(cluster, { alertsFile })
  assert.ok(first.lines.some(line => nobody.test(line)))
  assert.equal(first.lines.filter(line => /alerts\.json cannot be read: EISDIR/.test(line)).length, 1)
  rmSync(alertsFile, { recursive: true })
  writeFileSync(alertsFile, JSON.stringify({ receivers }))
  await first.says(told)

  writeFileSync(alertsFile, '{ "receivers": [] }')
  await using other = await watch(cluster, { alertsFile, receivers: [...receivers] })
  await other.says(told)
  assert.ok(!other.lines.some(line => nobody.test(line)))
})
