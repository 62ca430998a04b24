// `vivarium watch` on the clusters that people already run, with credentials that can change nothing.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, GroupConsumer, Producer } from '@vivarium/kafka-client'
import {
  keepPicture,
  launchBrowser,
  openPage,
  shows,
  withoutBrowser,
} from '../../../../packages/cli/test/browser.ts'
import { startWatching } from '../../../../packages/cli/test/watching.ts'
import { temporaryFolder } from '../../../../packages/test-support/src/embedded-server.ts'
import { freeWatchPort } from '../../../../packages/test-support/src/free-ports.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { openZooKeeper } from '../../brokers.ts'
import { without } from '../../peers.ts'
import { linesOf, pathOf, runProgram } from '../../programs.ts'
import { Pager } from '../../site/pager.ts'
import {
  apacheEnsemble,
  apacheWithKRaft,
  apacheWithZooKeeper,
  readerProperties,
  singleNode,
  type Watched,
} from '../../watched-clusters.ts'

const skip = withoutBrowser || without('apache-3.9', 'apache-4.4', 'jmx-exporter')
const minuteMs = 60_000

/** Paths, and a text that each shows once it has its data. */
const pagesOf = {
  kafka: {
    '/brokers': 'broker-1',
    '/brokers/broker-1': 'Disks',
    '/brokers/broker-1/metrics': 'all replicas',
    '/brokers/broker-1/settings': 'log.retention.ms',
    '/brokers/moves': 'Brokers before and after',
    '/topics': 'orders',
    '/topics/orders': 'an order',
    '/topics/orders/metrics': 'Records in',
    '/topics/orders/partitions': 'in sync',
    '/topics/orders/groups': 'billing',
    '/groups': 'billing',
    '/groups/billing': 'orders-0',
    '/flow': 'billing',
    '/schemas': 'No schema registry is configured',
    '/streams': 'application',
    '/access': 'reader',
  },
  zookeeper: { '/zookeeper': 'leads', '/zookeeper/tree': 'zookeeper' },
  any: { '/': 'The cluster is healthy', '/logs': 'vivarium agent', '/alerts': 'History' },
}

async function prepareKafka(parts: AsyncDisposableStack, { kafka, brokers }: Watched): Promise<Admin> {
  const cluster = parts.use(new Cluster({ bootstrapServers: kafka!.admin, logger: false }))
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'orders', partitions: 2, replicationFactor: brokers.length }])
  const reading = ['Describe', 'DescribeConfigs'].flatMap(name => ['--operation', name])
  const grant = ['--bootstrap-server', kafka!.admin, '--add', '--allow-principal', 'User:reader']
  for (const rights of [
    [...reading, '--cluster'],
    [...reading, '--operation', 'Read', '--topic', '*'],
    ['--operation', 'Describe', '--group', '*'],
  ])
    linesOf(await runProgram(pathOf('../../bin/kafka-acls.sh'), [...grant, ...rights]))
  const producer = new Producer(cluster, { deliveryTimeoutMs: 5_000 })
  // These writes fail during an outage.
  const writing = setInterval(
    () => producer.send([{ topic: 'orders', value: 'an order' }]).catch(() => {}),
    500,
  )
  parts.defer(() => {
    clearInterval(writing)
    producer.stop()
  })
  return admin
}

async function contentsOf({ zookeeper }: Watched, admin: Admin | null) {
  const znodes: string[] = []
  if (zookeeper !== undefined) {
    await using zk = openZooKeeper(zookeeper)
    for (const queue = ['']; queue.length > 0; ) {
      const path = queue.pop()!
      const { children, stat } = await zk.getChildren(path || '/')
      znodes.push(`${path} ${stat.mzxid}`)
      queue.push(...children.map(name => `${path}/${name}`))
    }
  }
  const groups = (await admin?.listGroups())?.map(({ groupId }) => groupId)
  return { znodes: znodes.sort(), groups, topics: await admin?.listTopics({ listInternal: true }) }
}

async function checkPages(
  { origin, token }: { origin: string; token: string | null },
  name: string,
  pages: Record<string, string>,
  hidden: RegExp | null,
) {
  await using browser = await launchBrowser()
  await using page = await openPage(browser, { viewport: { width: 1280, height: 900 } })
  const errors: string[] = []
  page.on('pageerror', error => errors.push(error.message))
  // The login responds with a redirect, which takes the token out of the address.
  if (token !== null) await page.goto(`${origin}/?token=${token}`)
  page.on('response', response => response.ok() || errors.push(`${response.status()} ${response.url()}`))
  for (const [path, text] of Object.entries(pages)) {
    await page.goto(origin + path)
    await shows(page.locator('main'), text).finally(() =>
      keepPicture(page, `${name}${path.replaceAll('/', '-')}`),
    )
    assert.deepEqual([path, await page.getByRole('alert').allTextContents()], [path, []])
    if (hidden !== null && !path.endsWith('settings'))
      assert.doesNotMatch((await page.locator('body').textContent())!, hidden)
  }
  assert.deepEqual(errors, [])
}

async function examine(t: TestContext, start: (parts: AsyncDisposableStack) => Promise<Watched>) {
  await using parts = new AsyncDisposableStack()
  const watched = await start(parts)
  const { kafka, zookeeper, voters, brokers, metricsPort } = watched
  const admin = kafka === undefined ? null : await prepareKafka(parts, watched)
  let isStuck = false
  if (kafka !== undefined) {
    const cluster = parts.use(new Cluster({ bootstrapServers: kafka.admin, logger: false }))
    const consumer = parts.use(
      new GroupConsumer(cluster, {
        groupId: 'billing',
        topics: ['orders'],
        maxPollIntervalMs: 30 * minuteMs,
      }),
    )
    consumer
      .eachRecord(async () => void (await until(() => !isStuck, undefined, 30 * minuteMs)))
      .catch((error: Error) => t.diagnostic(`the consumer has ended: ${error.message}`))
    parts.defer(() => {
      isStuck = false
    })
    await until(async () => (await admin!.listConsumerGroupOffsets('billing')).length > 0)
  }
  const before = await contentsOf(watched, admin)
  const pager = parts.use(await Pager.start())
  const { path } = parts.use(await temporaryFolder())
  writeFileSync(join(path, 'client.properties'), readerProperties)
  const args = [
    ...(kafka
      ? ['--bootstrap-server', kafka.reader, '--command-config', join(path, 'client.properties')]
      : ['--zookeeper', zookeeper!.split(',')[0]!]),
    ...(metricsPort ? ['--metrics-port', String(metricsPort)] : []),
    ...[
      '--webhook',
      `http://127.0.0.1:${pager.port}/`,
      '--data',
      join(path, 'data'),
      '--port',
      String(await freeWatchPort()),
    ],
  ]
  const startedMs = performance.now()
  const { origin, token, live, output } = await startWatching(parts, args, pathOf('../../bin/vivarium'))
  t.diagnostic(`data after ${Math.round(performance.now() - startedMs)} ms\n${output()}`)
  assert.equal((await live()).servers.length, zookeeper === undefined ? 0 : 3)
  if (metricsPort !== undefined)
    await until(async () => {
      const { produceMs, counters = {} } = (await live()).brokers?.brokers[0] ?? {}
      const names = [
        'idleRatio',
        'networkIdleRatio',
        'isController',
        'heapUsed',
        'isrShrinks',
        'dirtyPercent',
        'zookeeperExpires',
        'writes',
        'bytesIn',
      ]
      return produceMs !== null && names.every(name => name in counters)
    })

  const isKRaft = zookeeper === undefined && voters.length > 0
  const pages = {
    ...pagesOf.any,
    ...(kafka && pagesOf.kafka),
    ...(zookeeper && pagesOf.zookeeper),
    ...(isKRaft && { '/brokers': 'All 3 controllers are up' }),
  }
  await checkPages(
    { origin, token },
    t.name,
    pages,
    zookeeper === undefined ? /ZooKeeper|npm start/ : kafka ? null : /Brokers|Topics/,
  )
  assert.deepEqual(await contentsOf(watched, admin), before)

  const critical = () => pager.pages.filter(({ labels }) => labels.severity === 'critical')
  const untilCalm = async () => {
    await delay(5_000)
    const isCalm = async () => {
      const { alerts, brokers: record } = await live()
      return (
        !record?.underReplicated.count &&
        alerts.every(({ severity }: { severity: string }) => severity !== 'critical')
      )
    }
    await until(isCalm, undefined, 5 * minuteMs)
  }
  /** Undoes the fault after the page, and returns the advice in it. */
  const pagesOnce = async (rule: string, fault: () => Promise<unknown>, undo: () => Promise<unknown>) => {
    pager.pages.length = 0
    await fault()
    const page = await until(
      () => critical().find(one => one.rule === rule),
      () => `no ${rule}: ${JSON.stringify(pager.pages)}`,
      12 * minuteMs,
    )
    await delay(25_000)
    assert.equal(new Set(critical().map(({ atMs }) => atMs)).size, 1, JSON.stringify(critical()))
    assert.doesNotMatch(page.advice, zookeeper === undefined ? /ZooKeeper|npm start/ : /npm start/)
    await undo()
    await untilCalm()
  }

  for (const member of [...voters, ...brokers]) {
    await member.stop('SIGTERM')
    await member.start()
    await untilCalm()
  }
  assert.deepEqual(critical(), [], 'a rolling restart has paged')

  const last = brokers.at(-1)
  if (last !== undefined) {
    await pagesOnce(
      'ConsumerStuck',
      async () => (isStuck = true),
      async () => (isStuck = false),
    )
    await pagesOnce(
      'BrokerDown',
      () => last.stop('SIGKILL'),
      () => last.start(),
    )
  }
  const majority = voters.slice(1)
  if (majority.length > 0)
    await pagesOnce(
      isKRaft ? 'ControllerQuorumLost' : 'ServerDown',
      () => Promise.all(majority.map(one => one.stop('SIGKILL'))),
      () => Promise.all(majority.map(one => one.start())),
    )
}

const clusters = {
  'ZooKeeper 3.9 alone': apacheEnsemble,
  'Kafka 3.9 with ZooKeeper': apacheWithZooKeeper,
  'Kafka 4.4 with KRaft': apacheWithKRaft,
  'a single node': singleNode,
}
for (const [name, start] of Object.entries(clusters))
  test(name, { skip, timeout: 30 * minuteMs }, t => examine(t, start))
