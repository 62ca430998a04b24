import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, errorCode, incrementalAlterConfigs } from '@vivarium/kafka-protocol'
import {
  committedOffsets,
  leaderIn,
  range,
  readAll,
  recordCount,
  type Site,
  tieredTopic,
} from './tiered-topic.ts'

async function setBrokerDefault({ client, run }: Site, name: string, value: string): Promise<void> {
  const resources = [{ resourceType: 4, resourceName: '', configs: [{ name, value, configOperation: 0 }] }]
  const answer = await run(client.ask(1, incrementalAlterConfigs, 1, { resources, validateOnly: false }))
  assert.equal(answer!.responses[0]!.errorCode, errorCode.NONE)
}

for (const [name, value] of [
  ['log.local.retention.bytes', '1'],
  ['log.local.retention.ms', '1'],
] as const)
  test(`${name} deletes nothing in a topic with remote copying disabled`, async () => {
    const site = await tieredTopic(1)
    const { world, client, run, write, log } = site
    const configs = [
      { name: 'remote.log.copy.disable', value: 'true', configOperation: 0 },
      { name: 'local.retention.bytes', value: null, configOperation: 1 },
    ]
    const resources = [{ resourceType: 2, resourceName: 't', configs }]
    const answer = await run(client.ask(1, incrementalAlterConfigs, 1, { resources, validateOnly: false }))
    assert.equal(answer!.responses[0]!.errorCode, errorCode.NONE)
    await setBrokerDefault(site, name, value)
    await write(40)
    await world.pass(5_000)
    assert.equal(log().logStartOffset, 0)
    assert.deepEqual(await readAll(site), range(0, recordCount + 40))
  })

test('a tiered topic neither compacts nor expires when the default policy becomes compact', async () => {
  const site = await tieredTopic(1)
  await setBrokerDefault(site, 'log.cleanup.policy', 'compact')
  await site.world.pass(1_000)
  const { cleanupPolicy, retentionMs } = site.log().config
  assert.deepEqual([cleanupPolicy, retentionMs], [['delete'], -1])
})

for (const isRestarted of [false, true])
  test(`a topic that was compacted is readable in remote storage${isRestarted ? ', after a restart' : ''}`, async () => {
    const { world, cluster, client, run } = await tieredTopic(1, { 'log.cleaner.backoff.ms': 200 })
    await run(
      client.create('c', 1, 1, {
        'cleanup.policy': 'compact',
        'min.cleanable.dirty.ratio': '0.01',
        'retention.ms': '-1',
      }),
    )
    await world.until('it has a leader', 10_000, () => leaderIn(cluster, 'c') !== null)
    const leader = () => leaderIn(cluster, 'c')!
    // Segments have ten records. Most lose their end, some also their beginning, and some everything.
    const kept = [0, 1, 13, 14, 40, 41, 42, 75, 99, 100]
    for (const offset of range(0, 101)) {
      const key = Buffer.from(kept.includes(offset) && offset !== 99 ? `key ${offset}` : 'common')
      const records = buildBatch({ records: [{ key, value: Buffer.alloc(310), timestampMs: 1 }] })
      leader().partition.log.appendAsLeader(records, leader().partition.leaderEpoch, 'client')
    }
    await run(leader().partition.log.flush())
    leader().partition.advance(0)
    await world.until('it is compacted', 60_000, () => leader().partition.log.cleanedTo === 100)
    if (isRestarted) {
      const broker = cluster.brokers[leader().id - 1]!
      await run(broker.shutDown())
      broker.boot()
      await world.until('it leads again', 60_000, () => leaderIn(cluster, 'c') !== null)
    }
    const configs = Object.entries({
      'cleanup.policy': 'delete',
      'remote.storage.enable': 'true',
      'local.retention.bytes': '0',
    })
    const resources = [
      {
        resourceType: 2,
        resourceName: 'c',
        configs: configs.map(([name, value]) => ({ name, value, configOperation: 0 })),
      },
    ]
    await run(client.ask(leader().id, incrementalAlterConfigs, 1, { resources, validateOnly: false }))
    await world.until('all is remote', 60_000, () => leader().partition.log.localLogStartOffset === 100)
    assert.deepEqual(await run(committedOffsets(client, leader().id, 101, 'c')), kept)
  })
