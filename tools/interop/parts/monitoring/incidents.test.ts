// Six incidents on the test site. Each alert arrives in a real Alertmanager; a browser follows its link
// through nginx, and finds impact, cause and evidence on that page. Then the fault is undone, and the alert
// resolves in Alertmanager.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, GroupConsumer, Producer } from '@vivarium/kafka-client'
import { makeCertificate } from '@vivarium/platform/certificates'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import {
  barriers,
  keepPicture,
  launchBrowser,
  openPage,
  shows,
  withoutBrowser,
} from '../../../../packages/cli/test/browser.ts'
import { documentedLocation, startNginx } from '../../../../packages/cli/test/nginx.ts'
import { freePort } from '../../../../packages/test-support/src/free-ports.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { program, without } from '../../peers.ts'
import { deploy } from '../../site/deploy.ts'
import { tlsFolder } from '../../site/protection.ts'
import type { Service } from '../../site/service.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'
import { startAlertmanager } from './alertmanager.ts'

const skip = becomeOperator() || withoutBrowser || without('alertmanager', 'nginx')
const minuteMs = 60_000

type Expected = Record<'impact' | 'cause' | 'evidence', RegExp>

async function setUp(parts: AsyncDisposableStack, { secure = false } = {}) {
  const site = parts.use(await NamespaceSite.start({ diskBytes: 2 ** 30 }))
  const alertmanager = await startAlertmanager(parts, '0.0.0.0')
  const port = await freePort()
  const publicUrl = `http://localhost:${port}/kafka`
  const ids = [1, 2, 3]
  const cluster = await deploy(site, 'systemd', {
    secure,
    start: [],
    settings: {
      monitor: {
        dashboardUrl: publicUrl,
        receivers: [{ url: `http://operator:${alertmanager.port}/api/v2/alerts`, form: 'alertmanager-api' }],
        servers: ids.map(id => ({
          name: `host${id}`,
          myid: id,
          address: `host${id}:2181`,
          logAddress: `host${id}:9181`,
        })),
        brokers: ids.map(id => ({
          name: `broker-${id}`,
          metrics: `${secure ? 'https' : 'http'}://host${id}:7011/metrics`,
          logAddress: `host${id}:9182`,
        })),
        ...(!secure && { http: { host: '0.0.0.0', port: 9080, token: 'the token of the monitor' } }),
      },
      dashboard: { publicUrl, asksForToken: false, tls: undefined, monitorToken: 'the token of the monitor' },
    },
  })
  const start = (services: readonly Service[]) => Promise.all(services.map(one => one.start().untilReady()))
  for (const [role, listen] of [
    ['zookeeper', ':9181'],
    ['broker', ':9182'],
    ['monitor', ''],
  ] as const) {
    for (const { env } of cluster.all(role))
      Object.assign(
        env,
        { VIVARIUM_MONITOR_SECRET: 'ab'.repeat(32) },
        listen && { VIVARIUM_LOG_LISTEN: listen },
      )
    await start(cluster.all(role))
  }
  cluster.all('dashboard')[0]!.start()
  parts.use(await startNginx(program('nginx', 'bin', 'nginx'), port, documentedLocation('http://host1:8090')))
  await until(async () => (await fetch(publicUrl)).ok)
  const kafka = parts.use(new Cluster({ ...cluster.client, logger: false }))
  const configs = { 'min.insync.replicas': '2' }
  await new Admin(kafka).createTopics([{ name: 'shop.orders', partitions: 3, replicationFactor: 3, configs }])
  const producer = new Producer(kafka, { deliveryTimeoutMs: 5_000 })
  // These writes fail during an outage.
  const writing = setInterval(
    () => producer.send([{ topic: 'shop.orders', value: 'x'.repeat(2_000) }]).catch(() => {}),
    250,
  )
  parts.defer(() => {
    clearInterval(writing)
    producer.stop()
  })
  const browser = parts.use(await launchBrowser())
  const monitorLog = () => cluster.all('monitor')[0]!.log.slice(-4_000)
  await until(
    async () => (await cluster.get(cluster.all('monitor')[0]!, 9080, '/ready')).status === 200,
    monitorLog,
  )
  const firing = async (rule: RegExp) =>
    (await alertmanager.active()).find(({ labels }) => rule.test(labels.alertname!))

  let last: { link: string; name: string; expected: Expected }
  const read = async ({ link, name, expected }: typeof last, state: RegExp) => {
    await using page = await openPage(browser, { viewport: { width: 1280, height: 900 } })
    await page.goto(link)
    const cause = page.getByRole('region', { name: 'Cause' })
    try {
      await shows(page.locator('.page-head'), state)
      // The headline has the impact while it lasts. Afterwards, the line below it has the impact in the past
      // tense.
      await shows(page.locator('h1, .worst'), expected.impact)
      await shows(cause.getByRole('list'), expected.cause)
      await shows(cause.locator('.finding, .log-line, pre.content, .next-record'), expected.evidence)
      await page.locator('canvas').first().waitFor()
      assert.deepEqual(await barriers(page), [])
    } catch (cause) {
      throw new Error(`The page shows:\n${await page.locator('body').textContent()}\n\n${monitorLog()}`, {
        cause,
      })
    } finally {
      await keepPicture(page, `incident-${name}`)
    }
  }
  /** Follows the link of an alert as soon as Alertmanager has it. */
  const investigate = async (name: string, rule: RegExp, expected: Expected) => {
    const { generatorURL, annotations } = await until(() => firing(rule), monitorLog, 10 * minuteMs)
    last = { link: generatorURL, name, expected }
    await read(last, /Firing for/)
    return annotations
  }
  const untilQuiet = (rule: RegExp) => until(async () => !(await firing(rule)), monitorLog, 5 * minuteMs)
  /** The page tells the same story afterwards. */
  const resolved = async (rule: RegExp) => {
    await untilQuiet(rule)
    await read({ ...last, name: `${last.name}-resolved` }, /Resolved after/)
  }
  return { site, cluster, kafka, producer, start, investigate, resolved, untilQuiet }
}

test('incidents show impact, cause and evidence on a cluster without TLS or authentication', {
  skip,
  timeout: 30 * minuteMs,
}, async t => {
  await using parts = new AsyncDisposableStack()
  const { site, cluster, producer, start, investigate, resolved, untilQuiet } = await setUp(parts)
  const [brokers, servers] = [cluster.all('broker'), cluster.all('zookeeper')]

  await t.test('a slow fsync in ZooKeeper raises FsyncSlow, and the incident names the host', async () => {
    await using zookeeper = new ZooKeeper({ connect: 'host1:2181' })
    await zookeeper.create('/before', Buffer.alloc(0))
    const release = site.hosts[1]!.hangDisk()
    const writing = zookeeper.create('/during', Buffer.alloc(0))
    // The length of the fault: above fsync.warningthresholdms, and below the timeouts of the monitor's
    // probes.
    await delay(1_700)
    release()
    await writing
    await investigate('fsync', /FsyncSlow/, {
      impact: /Writes to ZooKeeper (are|were) slow/,
      // Among few fsyncs, the slow one also raises the mean, and the pending DiskSlow is then the cause.
      cause: /host2 (waited over a second for its disk|takes \d+ ms to write to disk)/,
      evidence: /fsync-ing the write ahead log .* took \d+ms/,
    })
    await resolved(/FsyncSlow/)
  })

  await t.test('incidents report failing partitions, then an outage, as the brokers are killed', async () => {
    await Promise.all(brokers.slice(1).map(broker => broker.kill()))
    const expected = {
      impact: /fail(ed)? on .* partitions/,
      cause: /broker-3 is down/,
      evidence: /Its log ends at .* without a shutdown/,
    }
    assert.match((await investigate('brokers', /BrokerDown/, expected)).impact!, expected.impact)
    await brokers[0]!.kill()
    await investigate('kafka', /BrokerDown/, {
      ...expected,
      impact: /Kafka (is|was) down/,
      cause: /broker-\d is down/,
    })
    await start(brokers)
    await resolved(/BrokerDown/)
  })

  await t.test('the incident reports a lost quorum when two ZooKeeper servers are killed', async () => {
    await Promise.all(servers.slice(1).map(server => server.kill()))
    const expected = {
      impact: /ZooKeeper (has no quorum|had no leader)/,
      cause: /host3 does not answer/,
      evidence: /Its log ends at .* without a shutdown/,
    }
    assert.match((await investigate('quorum', /ServerDown/, expected)).impact!, expected.impact)
    await start(servers.slice(1))
    await resolved(/ServerDown/)
  })

  await t.test('a full disk raises BrokerDiskFull, and the incident names the broker', async () => {
    const free = site.hosts[2]!.fillDisk()
    // Its replicas stay in sync until they have used their part of the reserve. Some writes fail before it
    // has handed over.
    for (let n = 0; n < 60; n++)
      await producer.send([{ topic: 'shop.orders', value: randomBytes(500_000) }]).catch(() => {})
    await investigate('disk', /BrokerDiskFull/, {
      impact: /replica missing|fail(ed)? on/,
      cause: /broker-3 has filled (9[89]|100) % of its disk/,
      evidence: /ENOSPC|no space left/i,
    })
    free()
    // Read the page before restarting the servers. If this host runs the ZooKeeper leader, the restart causes
    // an election, and the page would rightly report that election as the incident's worst impact.
    await resolved(/BrokerDiskFull/)
    for (const service of [servers[2]!, brokers[2]!]) {
      await service.kill()
      await start([service])
    }
    await untilQuiet(/DiskFull|Down/)
  })
})

test('a record that makes consumers hang or crash leads to an incident', {
  skip,
  timeout: 20 * minuteMs,
}, async () => {
  await using parts = new AsyncDisposableStack()
  const { kafka, investigate, resolved } = await setUp(parts)
  await new Admin(kafka).createTopics([{ name: 'shop.payments', partitions: 1, replicationFactor: 3 }])
  await using producer = new Producer(kafka)
  const fixed = Promise.withResolvers<void>()
  const options = { topics: ['shop.payments'], startAt: 'earliest' } as const
  const isPoison = (value: unknown) => String(value).includes('NaN')
  // One consumer hangs on the record and stays in its group. The other crashes.
  const hanging = new GroupConsumer(kafka, {
    ...options,
    groupId: 'com.shop.billing',
    maxPollIntervalMs: 60 * minuteMs,
  })
  const crashing = new GroupConsumer(kafka, { ...options, groupId: 'com.shop.shipping' })
  await producer.send([{ topic: 'shop.payments', value: '{"amount":10}' }])
  const consuming = hanging.eachRecord(({ value }) => (isPoison(value) ? fixed.promise : undefined))
  const crashed = assert.rejects(crashing.eachRecord(({ value }) => assert.ok(!isPoison(value))))
  try {
    for (const group of ['com.shop.billing', 'com.shop.shipping'])
      await until(async () => (await new Admin(kafka).listConsumerGroupOffsets(group))[0]?.offset === 1)
    await producer.send(
      ['{"amount":"NaN"}', '{"amount":30}'].map(value => ({ topic: 'shop.payments', key: 'p-2', value })),
    )
    await crashed
    await crashing.close()
    await investigate('crash', /GroupEmpty/, {
      impact: /Nobody consumes for group com.shop.shipping: 2 records are waiting/,
      cause: /has no members/,
      evidence: /"amount":"NaN"/,
    })
    await investigate('poison', /ConsumerStuck/, {
      impact: /Group com.shop.billing (makes|made) no progress: 2 records (are|were) waiting/,
      cause: /is stuck at offset 1 of shop.payments-0/,
      evidence: /"amount": "NaN"/,
    })
    fixed.resolve()
    await resolved(/ConsumerStuck/)
  } finally {
    fixed.resolve()
    await hanging.close()
    await consuming
  }
})

test('the incident of a broker with an expired certificate shows the expiry as evidence', {
  skip,
  timeout: 20 * minuteMs,
}, async () => {
  await using parts = new AsyncDisposableStack()
  const { site, cluster, start, investigate, resolved } = await setUp(parts, { secure: true })
  const { authority, authorityKey, server } = cluster.protection!
  const broker = cluster.all('broker')[2]!
  const restartWith = async ({ key, certificate }: typeof server) => {
    await broker.kill()
    site.hosts[2]!.write(`${tlsFolder}/server.pem`, key + certificate)
  }
  await restartWith(
    makeCertificate({
      name: 'vivarium',
      hosts: ['host3'],
      authority: { certificate: authority, key: authorityKey! },
      from: new Date(Date.now() - 60 * minuteMs),
      until: new Date(Date.now() - minuteMs),
    }),
  )
  broker.start()
  await investigate('certificate', /BrokerDown/, {
    impact: /replica missing|fail(ed)? on/,
    cause: /broker-3 is down/,
    evidence: /expired/i,
  })
  await restartWith(server)
  await start([broker])
  await resolved(/BrokerDown/)
})
