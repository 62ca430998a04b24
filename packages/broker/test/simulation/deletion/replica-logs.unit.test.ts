import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { LogManager } from '@vivarium/log-storage'
import { silentLog } from '@vivarium/platform'
import { during } from '../../../../test-support/src/simulation/cluster.ts'
import type { ReplicaRole } from '../../../src/replication/control-requests.ts'
import { ReplicaLogs } from '../../../src/replication/replica-logs.ts'
import { clusterWithOrders } from '../orders.ts'

/** Broker 1 has a log of `orders`, and a reassignment adds that broker to the partition again. */
async function scene(t: TestContext) {
  const opening = t.mock.method(LogManager, 'open')
  const { world, cluster } = await clusterWithOrders(1, [[1]], {})
  const managers = await Promise.all(opening.mock.calls.map(({ result }) => result!))
  const logs = managers.find(manager => manager.get('orders', 0) !== null)!
  const { replicas } = cluster.brokers[0]!.broker!
  const { log, state } = replicas.partition('orders', 0)!
  const assigned: ReplicaRole = {
    topic: 'orders',
    topicId: log.topicId!,
    index: 0,
    state,
    isNew: false,
    logStartOffset: 0,
    controllerId: 1,
  }
  const added = { ...assigned, state: { ...state, adding: [1], isr: [2] }, isNew: true }
  const wait = <T>(task: Promise<T>) => during(world, 'the logs have changed', task)
  return { logs, replicaLogs: new ReplicaLogs(1, logs, silentLog), assigned, added, wait }
}

test('a replica that is added again starts empty, unless the controller may elect it', async t => {
  const { logs, replicaLogs, added, wait } = await scene(t)
  await wait(replicaLogs.setAsideIfAddedAgain(added, 2))
  assert.ok(logs.get('orders', 0) !== null)
  await wait(replicaLogs.setAsideIfAddedAgain(added, 1))
  assert.ok(logs.get('orders', 0) === null)
})

test('once a replica has started empty, none of its earlier logs is opened again or erased', async t => {
  const { logs, replicaLogs, assigned, added, wait } = await scene(t)
  await wait(replicaLogs.setAsideIfAddedAgain(added, 1))
  for (const role of [added, assigned]) assert.ok((await wait(replicaLogs.reopen(role))) === null)
  assert.equal(logs.directories.flatMap(({ kept }) => kept.of('orders', 0)).length, 1)
})
