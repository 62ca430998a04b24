// Three hosts whose 256 MB disks fill, each with a broker and a ZooKeeper server on default settings.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, fetch, incrementalAlterConfigs } from '@vivarium/kafka-protocol'
import { until } from '../../../../packages/test-support/src/until.ts'
import { deploy } from '../../site/deploy.ts'
import { Orders } from '../../site/orders.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator()
const indexes = [0, 1, 2]

test('brokers with full disks reject writes, keep serving consumers, and recover when the retention is lowered', {
  skip,
}, async t => {
  await using site = await NamespaceSite.start({ diskBytes: 2 ** 28 })
  const deployment = await deploy(site, 'systemd', { start: ['zookeeper', 'broker'] })
  const brokers = deployment.all('broker')
  using orders = new Orders()
  await orders.create()
  const alter = async (name: string, value: string) => {
    const resources = [
      { resourceType: 2, resourceName: 'orders', configs: [{ name, configOperation: 0, value }] },
    ]
    const { responses } = await orders.ask(1, incrementalAlterConfigs, 1, { resources })
    assert.equal(responses[0]!.errorCode, errorCode.NONE)
  }
  const isReadable = async (partition: number) => {
    const { leaderId } = (await orders.describe()).partitions[partition]!
    const read = async (fetchOffset: number) => {
      const topics = [{ topic: 'orders', partitions: [{ partition, fetchOffset, partitionMaxBytes: 1e6 }] }]
      const { responses } = await orders.ask(leaderId, fetch, 11, { replicaId: -1, maxBytes: 1e6, topics })
      return responses[0]!.partitions[0]!.records?.length ?? 0
    }
    return (await read(written[partition]! - 1)) > 0
  }
  const written = [0, 0, 0]
  const fill = async (index: number) => {
    for (let code = -1; code !== errorCode.KAFKA_STORAGE_ERROR; code = await orders.write(index, 500_000))
      if (code === errorCode.NONE) written[index]!++
  }
  const restartWithoutAByte = async () => {
    await Promise.all(brokers.map(broker => broker.kill()))
    for (const host of site.hosts) {
      const ballast = ['-name', '.disk-reserve', '-execdir', 'test', '-e', 'meta.properties', ';']
      assert.notEqual(
        (await host.exec('find', '/var/lib/vivarium', ...ballast, '-print', '-delete')).stdout,
        '',
      )
      host.fillDisk()
    }
    await Promise.all(brokers.map(broker => broker.start().untilReady()))
    await orders.untilInSync()
  }

  const rounds = [
    ['retention.bytes', '10000000'],
    ['retention.ms', '1000'],
    ['retention.ms', '1000', restartWithoutAByte],
  ] as const
  for (const [name, value, aggravate] of rounds) {
    await Promise.all(indexes.map(fill))
    await aggravate?.()
    for (const index of indexes) await until(() => isReadable(index))
    await alter(name, value)
    const times = await Promise.all(indexes.map(index => orders.msUntilWritten(index)))
    t.diagnostic(`${name}=${value} ${aggravate?.name ?? ''}: writes resume after ${Math.max(...times)} ms`)
    // Writes resume with two replicas. The third must recover too, or the next round finds it behind on a full disk.
    await orders.untilInSync()
    await alter(name, '-1')
    for (const { pid, log } of [...brokers, ...deployment.all('zookeeper')]) assert.notEqual(pid, null, log)
  }
})
