import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess } from '../../brokers.ts'
import { without } from '../../peers.ts'

test('a broker joins Kafka 2.8 only after the message format of 0.10.2 is gone there', {
  skip: without('kafka-2.8'),
}, async () => {
  await using ensemble = await Processes.configure(3)
  for (const id of [1, 2, 3]) ensemble.start(id)
  await ensemble.serving([1, 2, 3])
  const configure = (id: number, ...more: string[]) =>
    BrokerProcess.configure(id, `127.0.0.1:${ensemble.clientPorts[0]}`, [
      'inter.broker.protocol.version=2.8',
      ...more,
    ])
  await using ours = await configure(0)
  await using old = await configure(1, 'log.message.format.version=0.10.2')
  await old.startApache('kafka-2.8')
  for (let attempt = 0; attempt < 2; attempt++)
    await assert.rejects(
      ours.startOurs(),
      /configuration of broker 1.*Fix: remove log.message.format.version/s,
    )
  await old.stop()

  await using corrected = await configure(2)
  await corrected.startApache('kafka-2.8')
  await ours.startOurs()
})
