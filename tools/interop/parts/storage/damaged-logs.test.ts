// Flipped bits in real files that are sent with sendfile, on default settings.
import assert from 'node:assert/strict'
import { closeSync, openSync, writeSync } from 'node:fs'
import { test } from 'node:test'
import { BatchCursor, errorCode, fetch } from '@vivarium/kafka-protocol'
import { until } from '../../../../packages/test-support/src/until.ts'
import { deploy } from '../../site/deploy.ts'
import type { Host } from '../../site/host.ts'
import { Orders } from '../../site/orders.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator()
const count = 50
const valueBytes = 100_000

async function damage(host: Host, offset: number): Promise<void> {
  const { stdout } = await host.exec('find', '/var/lib/vivarium', '-path', '*/orders-0/*00000.log')
  const file = openSync(host.path(stdout.trim()), 'r+')
  writeSync(file, 'y', (offset + 0.5) * valueBytes)
  closeSync(file)
}

test('replicas repair each other, and skip-damaged skips the records that are damaged on all replicas', {
  skip,
}, async () => {
  await using site = await NamespaceSite.start()
  const brokers = (await deploy(site, 'systemd', { start: ['zookeeper', 'broker'] })).all('broker')
  const log = () => brokers.map(one => one.log.slice(-3_000)).join('\n')
  using orders = new Orders()
  await orders.create()
  for (let n = 0; n < count; n++) assert.equal(await orders.write(0, valueBytes), errorCode.NONE)
  const counts: number[] = []
  const read = async () => {
    const partitions = [{ partition: 0, fetchOffset: counts.length, partitionMaxBytes: 1e6 }]
    const request = { replicaId: -1, maxBytes: 1e6, topics: [{ topic: 'orders', partitions }] }
    const { responses } = await orders.ask(
      (await orders.describe()).partitions[0]!.leaderId,
      fetch,
      11,
      request,
    )
    for (const batch = new BatchCursor(responses[0]!.partitions[0]!.records!); batch.next(); ) {
      batch.validate()
      counts.push(batch.recordCount)
    }
    return counts.length
  }
  const readUpTo = (offset: number) =>
    until(async () => (await read().catch(() => 0)) === offset, log, 120_000)

  for (const [at, host] of site.hosts.entries())
    for (const offset of [10 + at, 30]) await damage(host, offset)
  await readUpTo(30)
  await until(() => brokers.some(one => one.log.includes('Offsets 30-30 of orders-0 are damaged')), log)
  const command = 'vivarium skip-damaged --bootstrap-server host1:9092 --topic orders --partition 0 --offsets'
  const run = (offsets: string) => site.hosts[0]!.exec(...command.split(' '), offsets)
  assert.match((await run('30')).stderr, /the first and the last offset/)
  assert.match((await run('0-29')).stderr, /Nothing of orders-0 was skipped/)
  assert.match((await run('30-30')).stdout, /Offsets skipped by broker 1: 1/)
  await readUpTo(count)
  assert.deepEqual(counts, Array(count).fill(1).with(30, 0))
})
