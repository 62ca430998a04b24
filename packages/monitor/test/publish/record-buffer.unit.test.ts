import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { simulated } from '../../../test-support/src/simulation/client-scene.ts'
import { Connection } from '../../src/publish/connection.ts'
import { RecordBuffer } from '../../src/publish/record-buffer.ts'
import { topics } from '../../src/topic-names.ts'

test(
  'a flush after the connection has closed keeps the unacknowledged records',
  simulated(async scene => {
    const { network, clock, random } = scene.world.machine('10.0.8.1').start()
    const world = { clock, log: silentLog }
    const bootstrapServers = [`${scene.brokers[0]!.host}:9092`]
    const connection = new Connection({ bootstrapServers, network, clock, random, logger: false }, world)
    const buffer = new RecordBuffer(topics.alerts, connection, world, 1_000)
    scene.brokers[0]!.kill()
    buffer.add({ topic: topics.alerts, key: 'sent', value: '{}' })
    const flushing = buffer.flush()
    buffer.add({ topic: topics.alerts, key: 'waiting', value: '{}' })
    await Promise.all([connection.close(), flushing])
    // A second call of the monitor's `stop` flushes again, and then saves the remaining records.
    await buffer.flush()
    assert.deepEqual(
      buffer.records.map(({ key }) => key),
      ['sent', 'waiting'],
    )
  }),
)
