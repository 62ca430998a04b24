import { Admin, type Cluster, Producer, readTopics, TransactionalProducer } from '@vivarium/kafka-client'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import type { StoredCluster } from '../../../test-support/src/stored-cluster.ts'

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
const topics = ['codecs', 'compacted', 'shortened', 'transactions']
const groups = ['billing', 'shipping']
const keys = 10
/**
 * The number of records in the active segment of the compacted topic, which the log cleaner never touches.
 */
const recordsInActiveSegment = 12

/** Writes examples of all kinds of data that users store. */
export async function fill({ kafka, zookeeper }: StoredCluster): Promise<void> {
  const topic = (name: string, configs = {}) => ({ name, partitions: 1, replicationFactor: 2, configs })
  await new Admin(kafka).createTopics([
    topic('codecs', { 'segment.bytes': '700' }),
    topic('compacted', {
      'cleanup.policy': 'compact',
      'segment.bytes': '1000',
      'min.cleanable.dirty.ratio': '0.01',
    }),
    topic('shortened'),
    topic('transactions'),
  ])
  for (const compression of codecs) {
    const producer = new Producer(kafka, { compression })
    const headers = [['codec', Buffer.from(compression)]] as const
    const value = `ünï ${compression} `.repeat(5)
    await producer.send([0, 1, 2].map(i => ({ topic: 'codecs', key: `${i}`, value, headers })))
    await producer.send([{ topic: 'codecs', value: null }])
    await producer.close()
  }
  const producer = new Producer(kafka)
  for (let i = 0; i < 60; i++)
    await producer.send([{ topic: 'compacted', key: `k${i % keys}`, value: `value ${i}` }])
  for (const value of 'abcdef') await producer.send([{ topic: 'shortened', value }])
  await producer.close()
  await new Admin(kafka).deleteRecords([{ topic: 'shortened', partition: 0, offset: 4 }])
  const transactional = new TransactionalProducer(kafka, { transactionalId: 'copier' })
  await transactional.start()
  for (const [outcome, offset] of [
    ['commit', 7],
    ['abort', 8],
    ['commit', 9],
  ] as const) {
    transactional.add('transactions', 0, null, Buffer.from(`${outcome} ${offset}`), Date.now())
    const member = { groupId: 'shipping', generationId: -1, memberId: '', groupInstanceId: null }
    await transactional.sendOffsets([{ topic: 'codecs', partition: 0, offset }], member)
    await transactional[outcome]()
  }
  await transactional.close()
  await new Admin(kafka).alterConsumerGroupOffsets('billing', [
    { topic: 'compacted', partition: 0, offset: 42 },
  ])
  // Waits until compaction has nothing left to remove, so that the records are the same after a restart.
  while ((await recordsOf(kafka, 'compacted')).length > keys + recordsInActiveSegment);

  await zookeeper.createRecursive('/app/settings', 'colour=blue')
  await zookeeper.create('/app/members-', Buffer.alloc(300, 'x'), { mode: 'persistent-sequential' })
  await zookeeper.create('/app/members-', null, { mode: 'persistent-sequential' })
  await zookeeper.setData('/app/settings', 'colour=grün')
  const acl = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }]
  await zookeeper.create('/app/binary', Buffer.from([0, 255, 128]), { acl })
}

/** Returns all data that clients can read, as plain objects. */
export async function survey({ kafka, zookeeper }: StoredCluster): Promise<unknown> {
  const records = await Promise.all(topics.map(async name => [name, await recordsOf(kafka, name)]))
  const offsets = await Promise.all(
    groups.map(async id => [
      id,
      await new Admin(kafka).listConsumerGroupOffsets(id, null, { requireStable: true }),
    ]),
  )
  return JSON.parse(
    JSON.stringify({
      records: Object.fromEntries(records),
      offsets: Object.fromEntries(offsets),
      znodes: Object.fromEntries(await znodesBelow(zookeeper, '/app')),
    }),
  )
}

async function recordsOf(cluster: Cluster, topic: string): Promise<object[]> {
  const all: object[] = []
  const options = { untilEnd: true, isReadCommitted: true }
  for await (const records of readTopics(cluster, [{ topic, last: Number.POSITIVE_INFINITY }], options))
    for (const { partition, offset, timestampMs, key, value, headers } of records) {
      const names = headers.map(([name, content]) => [name, content?.toString()])
      const texts = { key: key?.toString() ?? null, value: value?.toString() ?? null, headers: names }
      all.push({ partition, offset, timestampMs, ...texts })
    }
  return all
}

async function znodesBelow(zookeeper: ZooKeeper, path: string): Promise<[string, unknown][]> {
  const { data, stat } = await zookeeper.getData(path)
  const { acl } = await zookeeper.getAcl(path)
  const { children } = await zookeeper.getChildren(path)
  const [czxid, mzxid, ctime, mtime] = [stat.czxid, stat.mzxid, stat.ctime, stat.mtime].map(String)
  const own = {
    data: data?.toString('base64') ?? null,
    version: stat.version,
    czxid,
    mzxid,
    ctime,
    mtime,
    acl,
  }
  const below = await Promise.all(children.sort().map(name => znodesBelow(zookeeper, `${path}/${name}`)))
  return [[path, own], ...below.flat()]
}
