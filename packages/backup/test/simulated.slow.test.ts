import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { pauseCommits } from '@vivarium/kafka-protocol/internal'
import { BrokerMetrics } from '../../monitor/src/collect/kafka/broker-metrics.ts'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { tieredSettings } from '../../test-support/src/simulation/cluster.ts'
import { at, create, createTiered, restartAll, write } from '../../test-support/src/simulation/stage-topic.ts'
import { takeBackup } from '../src/take/take-backup.ts'
import { compacted, restored } from './support.ts'

const boundsOf = (on: Stage) =>
  on.run(Promise.all((['earliest', 'latest'] as const).map(end => on.admin.listOffsets([at(0)], end))))

test('a backup contains all or none of a transaction’s commit markers, even if one marker is delayed', async () => {
  const source = await stage()
  await create(source, {}, 3)
  const producer = new TransactionalProducer(source.cluster, { transactionalId: 'a' })
  const { appends } = source.brokers[0]!.broker!.replicas
  const append = appends.append.bind(appends)
  appends.append = request => source.cluster.pause(2_000).then(() => append(request))
  await source.run(
    producer.transaction(one =>
      one.send([0, 1, 2].map(partition => ({ topic: 't', partition, value: 'x' }))),
    ),
  )
  await source.backUp()
  assert.equal((await (await restored(source)).read('t')).length, 3)
})

test('a backup follows leaders that move during every attempt to take the cut', async () => {
  const source = await stage()
  const { cluster, admin } = source
  await source.run(admin.createTopics([{ name: 't', partitions: 6, replicationFactor: 1 }]))
  const records = [0, 1, 2, 3, 4, 5].map(partition => ({ topic: 't', partition, value: 'x' }))
  await source.run(
    new TransactionalProducer(cluster, { transactionalId: 'a' }).transaction(one => one.send(records)),
  )
  // As in a long drain, another partition has moved each time that the backup has described all topics.
  const refresh = cluster.refresh.bind(cluster)
  let moves = 0
  cluster.refresh = async names => {
    const topics = await refresh(names)
    if (names !== null) return topics
    const partition = moves++ % records.length
    const replicas = [(cluster.leaderOf('t', partition)! % 3) + 1]
    await admin.alterPartitionReassignments([{ topic: 't', partition, replicas }])
    await cluster.pause(2_000)
    return topics
  }
  await source.backUp()
  assert.ok(moves > 1)
  assert.deepEqual(await (await restored(source)).read('t'), await source.read('t'))
})

test('a backup that crashes while commits are paused delays them by at most half a second', async () => {
  const { cluster, run, world, ...rest } = await stage({ brokers: 1 })
  await run(rest.admin.createTopics([{ name: 't', partitions: 1 }]))
  const producer = new TransactionalProducer(cluster, { transactionalId: 'a' })
  const commit = () => run(producer.transaction(one => one.send([{ topic: 't', value: 'x' }])))
  await commit()
  await run(cluster.broker(1, pauseCommits, { pauseId: 1, isPaused: true }))
  const startMs = world.nowMs
  await commit()
  assert.ok(world.nowMs - startMs > 400 && world.nowMs - startMs < 600)
  assert.notEqual((await run(cluster.broker(1, pauseCommits, { pauseId: 1, isPaused: false }))).errorCode, 0)
})

test('a key is backed up even if compaction removes its old value while the backup is running', async () => {
  const source = await stage({ brokers: 1 })
  await create(source, compacted)
  await write(source, 30, n => ({ key: `k${n}`, value: 'old' }))
  const copying = Promise.withResolvers<void>()
  const broker = source.cluster.broker.bind(source.cluster)
  source.cluster.broker = async (...request) => {
    if (request[1].name === 'Fetch') await copying.promise
    return broker(...request)
  }
  const backup = takeBackup(source.connections)
  await source.world.pass(2_000)
  await write(source, 10, n => ({ key: `k${n}`, value: 'new' }))
  await source.world.pass(5_000)
  copying.resolve()
  await source.run(backup)
  const records = await (await restored(source)).read('t')
  assert.equal(records.length, 30)
  assert.deepEqual(records, await source.read('t'))
})

test('a key whose tombstone expired between two backups stays deleted, and the log end offset is preserved', async () => {
  const source = await stage({
    brokers: 1,
    settings: { 'producer.id.expiration.ms': 1_000, 'producer.id.expiration.check.interval.ms': 500 },
  })
  await create(source, { ...compacted, 'delete.retention.ms': '3000' })
  await write(source, 2, n => ({ key: `k${n}`, value: 'secret' }))
  await source.backUp()
  await write(source, 1, () => ({ key: 'k0', value: null }))
  await source.run(
    new Producer(source.cluster, { isIdempotent: false }).send([{ topic: 't', key: 'k2', value: null }]),
  )
  await source.world.pass(15_000)
  await source.backUp()
  const target = await restored(source)
  assert.match((await target.read('t')).join(), /^0@1 \d+ k1=secret$/)
  assert.deepEqual(await boundsOf(target), await boundsOf(source))
})

test('a restored log with gaps survives a kill of all brokers', async () => {
  const source = await stage({ brokers: 1 })
  await create(source, compacted)
  await write(source, 60, n => ({ key: n % 2 ? 'same' : `k${n}`, value: 'x'.repeat(900) }))
  await source.world.pass(5_000)
  await source.backUp()
  const target = await restored(source, {
    settings: { 'log.flush.offset.checkpoint.interval.ms': 600_000, 'log.cleaner.enable': 'false' },
  })
  await restartAll(target)
  assert.deepEqual(await target.read('t'), await source.read('t'))
})

test('a log that starts inside a batch, or has no records left, keeps its offsets on every replica', async () => {
  for (const start of [3, 10]) {
    const source = await stage({ brokers: 1 })
    await create(source)
    await source.run(
      new Producer(source.cluster).send(Array.from({ length: 10 }, () => ({ topic: 't', value: 'x' }))),
    )
    await source.backUp()
    await source.run(source.admin.deleteRecords([at(start)]))
    await source.backUp()
    const target = await stage({ from: source })
    await target.restore({ replicationFactor: 3 })
    for (const _ of [1, 2]) {
      assert.deepEqual(await boundsOf(target), await boundsOf(source))
      assert.deepEqual(await target.read('t'), await source.read('t'))
      await target.world.pass(2_000)
      target.brokers[target.cluster.leaderOf('t', 0)! - 1]!.kill()
      await target.world.pass(3_000)
      await target.run(target.cluster.refresh(['t']))
    }
  }
})

test('a topic that was recreated, or whose log was lost, is not mixed with its earlier copy', async () => {
  const source = await stage({ brokers: 1 })
  await create(source)
  await write(source, 5)
  await source.backUp()
  await source.run(source.admin.deleteTopics(['t']))
  await create(source)
  await write(source, 7, () => ({ value: 'second' }))
  await source.backUp()
  assert.deepEqual(await (await restored(source)).read('t'), await source.read('t'))
  source.brokers[0]!.kill()
  source.world.machine(source.brokers[0]!.host).disk.replace('/kafka')
  await restartAll(source)
  await write(source, 9, () => ({ value: 'third' }))
  await source.backUp()
  assert.match(source.warnings.join(), /t-0 is copied in full again, because its log was truncated/)
  assert.deepEqual(await (await restored(source)).read('t'), await source.read('t'))
})

test('an interrupted backup and an interrupted restore both resume, and producers are refused meanwhile', async () => {
  const settings = { 'log.segment.bytes': 5_000_000 }
  const source = await stage({ brokers: 1, settings })
  await create(source)
  await write(source, 20, n => ({ value: `${n}`.padEnd(500_000) }))
  let logs = 0
  source.store.faultOf = (_, name) => (name.endsWith('.log') && ++logs === 2 ? 'refused' : null)
  await assert.rejects(source.backUp(), /does not answer/)
  await assert.rejects(source.restore(), /only an incomplete backup/)
  assert.ok((await source.backUp()).copiedBytes < 2_000_000)

  const target = await stage({ from: source, settings })
  logs = 0
  target.store.faultOf = (_, name) => (name.endsWith('.log') && ++logs === 4 ? 'refused' : null)
  await assert.rejects(target.restore({ replicationFactor: 3 }), /does not answer/)
  await assert.rejects(write(target, 1), /MESSAGE_TOO_LARGE/)
  target.brokers[target.cluster.leaderOf('t', 0)! - 1]!.kill()
  await target.restore()
  assert.ok((await target.read('t')).join() === (await source.read('t')).join())
  await write(target, 1)
  assert.equal((await target.read('t')).length, 21)
})

test('a backup captures all znodes as of a single zxid, even while clients write', async () => {
  const { zk, run, backUp, repository, openZooKeeper, world } = await stage({ brokers: 1 })
  const balances = Array<number>(300).fill(0)
  await run(Promise.all([...balances.keys()].map(n => zk.createRecursive(`/bank/${n}`, '0'))))
  await run(zk.createRecursive('/token/0'))
  const writer = openZooKeeper()
  let count = 0
  const add = (n: number, amount: number) => {
    balances[n]! += amount
    return { op: 'setData', path: `/bank/${n}`, data: `${balances[n]}` } as const
  }
  const transfer = async () => {
    for (;;)
      await writer.multi([
        add(0, -count),
        add(world.chance.pick([...balances.keys()]), count),
        { op: 'delete', path: `/token/${count}` },
        { op: 'create', path: `/token/${++count}` },
      ])
  }
  void Promise.all([transfer(), transfer()])
  for (let round = 0; round < 5; round++) {
    const znodes = await run(repository.znodesOf((await backUp()).backup))
    const below = (root: string) => znodes.filter(({ path }) => path.startsWith(root))
    assert.equal(
      below('/bank/').reduce((sum, { data }) => sum + Number(atob(data!)), 0),
      0,
    )
    assert.equal(below('/token/').length, 1)
  }
  assert.ok(count > 50)
})

test('a tiered topic is backed up with its remote records', async () => {
  const source = await stage({ settings: tieredSettings })
  await createTiered(source)
  const records = await source.read('t')
  assert.equal(records.length, 60)
  await source.backUp()
  const target = await stage({ brokers: 1, from: source })
  await assert.rejects(target.restore(), /INVALID_CONFIG/)
  await target.restore({ configs: { 'remote.storage.enable': 'false' } })
  assert.deepEqual(await target.read('t'), records)
  assert.deepEqual(
    await (await restored(source, { brokers: 3, settings: tieredSettings })).read('t'),
    records,
  )
})

test('brokers export the time of the last backup, and the monitor reads it', async () => {
  const { brokers, backUp, world } = await stage({ brokers: 1 })
  const scrape = () => {
    const page = brokers[0]!.broker!.metricsText(
      {} as never,
      new Set(['vivarium_last_backup_timestamp_seconds']),
    )
    return new BrokerMetrics().read([...page].join(''), 0).lastBackupMs
  }
  const { backup } = await backUp()
  assert.equal(scrape(), undefined)
  await world.pass(100)
  assert.equal(Math.round(scrape()!), backup.timeMs)
})

test('a topic that is being reassigned is saved with the replication factor of its target', async () => {
  const { run, admin, brokers, backUp, world } = await stage({ brokers: 2 })
  await run(admin.createTopics([{ name: 't', replicas: [[1]] }]))
  world.machine(brokers[1]!.host).disk.hang()
  await run(admin.alterPartitionReassignments([{ topic: 't', partition: 0, replicas: [2] }]))
  brokers[1]!.kill()
  await world.pass(3_000)
  assert.equal((await backUp()).backup.topics[0]!.replicationFactor, 1)
  assert.equal((await run(admin.listPartitionReassignments())).length, 1)
})
