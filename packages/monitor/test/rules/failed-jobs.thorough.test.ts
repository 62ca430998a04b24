import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, JobQueue, Producer } from '@vivarium/kafka-client'
import { nodeClock, serveOperatorPages } from '@vivarium/platform/node'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { BrokerScraper } from '../../src/collect/kafka/broker-scraper.ts'
import { GroupScraper } from '../../src/collect/kafka/group-scraper.ts'
import { clock, network, readSlowPage } from '../stall-proof-world.ts'

test('jobs that a limit drops are counted, also before the first sample of their group, and rejected ones are not', async () => {
  await using parts = new AsyncDisposableStack()
  const servers = parts.use(await InspectableCluster.start(1))
  const pages = await serveOperatorPages(
    { host: '127.0.0.1', port: 0 },
    {
      metrics: only => servers.brokers.get(0)!.metricsText({ idleRatio: () => 1, diskBytes: () => 0 }, only),
      problems: () => [],
      notReadyBecause: () => [],
    },
  )
  parts.defer(() => void pages.close())
  const cluster = parts.use(new Cluster({ bootstrapServers: servers.bootstrap }))
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'mails', partitions: 1 }])
  await admin.alterConfigs({ type: 'group', name: 'postmen' }, { 'share.delivery.count.limit': '2' })
  await parts
    .use(new Producer(cluster))
    .send(['rejected', 'fails', 'fails'].map(value => ({ topic: 'mails', value })))
  const scraperOf = () =>
    new GroupScraper('here', cluster, nodeClock, {
      pages: [`http://127.0.0.1:${pages.port}/metrics`],
      readPage: readSlowPage,
    })
  const scraper = scraperOf()
  await scraper.scrape()
  let deliveries = 0
  for await (const job of new JobQueue(cluster, { groupId: 'postmen', topics: ['mails'] })) {
    if (`${job.value}` === 'rejected') job.reject()
    else job.release()
    if (++deliveries === 5) break
  }
  const droppedBy = async (one: GroupScraper) => (await one.scrape()).groups[0]?.dropped
  await until(async () => (await droppedBy(scraper))?.records === 2)
  const { records, topics } = (await droppedBy(scraper))!
  assert.deepEqual([records, topics], [2, ['mails']])
  assert.equal(await droppedBy(scraperOf()), undefined, 'a new monitor reports old drops')
})

test('new dead letters are noticed in any topic that the monitor may read, and old ones are not', async () => {
  await using servers = await InspectableCluster.start(1, [
    'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
    'allow.everyone.if.no.acl.found=true',
  ])
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await using producer = new Producer(cluster)
  const admin = new Admin(cluster)
  const create = (...names: string[]) => admin.createTopics(names.map(name => ({ name, partitions: 2 })))
  const letter = (topic: string, header = '__dlq.errors.topic') => ({
    topic,
    value: 'x',
    headers: [[header, 'orders'] as const],
  })
  await create('orders', 'old', 'parked', 'secret')
  const acl = {
    resourceType: 'TOPIC',
    resourceName: 'secret',
    patternType: 'LITERAL',
    principal: 'User:*',
    host: '*',
  } as const
  await admin.createAcls([{ ...acl, operation: 'WRITE', permissionType: 'ALLOW' }])
  await producer.send([letter('old')])
  await using scraper = new BrokerScraper({
    cluster: 'c',
    client: { bootstrapServers: servers.bootstrap, clock, network },
  })
  const noticed = async () =>
    ((await scraper.scrape())!.deadLetters ?? []).map(({ topic, source }) => `${topic} ${source}`).sort()
  assert.deepEqual(await noticed(), [])
  await create('created')
  await producer.send([
    { topic: 'orders', value: 'x' },
    letter('secret'),
    letter('parked'),
    letter('parked'),
    letter('created', '__streams.errors.topic'),
  ])
  await until(async () => (await noticed()).length >= 2)
  assert.deepEqual(await noticed(), ['created orders', 'parked orders'])
})
