import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  createPartitions,
  createTopics,
  deleteTopics,
  describeConfigs,
  errorCode,
  incrementalAlterConfigs,
} from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import type { KafkaBroker } from '../../src/index.ts'

const patient = { timeoutMs: 20_000 }

function controllerOf(cluster: InspectableCluster): KafkaBroker {
  return [...cluster.brokers.values()].find(({ controller }) => controller.isActive)!
}

async function create(
  cluster: InspectableCluster,
  at: number,
  name: string,
  numPartitions: number,
  replicationFactor: number,
) {
  const body = {
    topics: [{ name, numPartitions, replicationFactor, configs: [{ name: 'retention.ms', value: '60000' }] }],
    timeoutMs: 15_000,
  }
  const { topics } = await cluster.client.requestTo(cluster.address(at), createTopics, 7, body, patient)
  return topics[0]!
}

/** Lists every znode with its version and data. Numbers that differ from run to run are replaced. */
async function tree({ zookeeper }: KafkaBroker, path = ''): Promise<string[]> {
  const { children } = await zookeeper.getChildren(path === '' ? '/' : path)
  const lines: string[] = []
  // Only Vivarium's brokers store the generations of their directories.
  for (const name of children.filter(name => name !== 'generations').sort()) {
    const found = await zookeeper.getData(`${path}/${name}`)
    const kind = found.stat.ephemeralOwner === 0n ? '' : 'EPHEMERAL '
    const data = (found.data?.toString() ?? 'null')
      .replace(/"(timestamp|id|topic_id)":"[^"]+"/g, '"$1":"…"')
      .replace(/(:|"port":)\d{4,5}/g, '$1…')
    lines.push(`${path}/${name} ${kind}v${found.stat.version} ${data}`)
    lines.push(...(await tree({ zookeeper } as KafkaBroker, `${path}/${name}`)))
  }
  return lines
}

// Recorded from an Apache Kafka 3.9 broker with one topic. Only that broker's features are empty.
const apacheTree = `/admin v0 null
/admin/delete_topics v0 null
/brokers v0 null
/brokers/ids v0 null
/brokers/ids/0 EPHEMERAL v1 {"features":{"group.version":{"min_version":1,"max_version":1},"share.version":{"min_version":1,"max_version":1},"transaction.version":{"min_version":1,"max_version":2},"vivarium.disk.recovery.version":{"min_version":1,"max_version":3},"vivarium.fast.failover.version":{"min_version":1,"max_version":2},"vivarium.min.isr.version":{"min_version":1,"max_version":1},"vivarium.mirror.version":{"min_version":1,"max_version":1},"vivarium.rebalance.version":{"min_version":1,"max_version":2},"vivarium.retention.version":{"min_version":1,"max_version":1}},"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"endpoints":["PLAINTEXT://127.0.0.1:…"],"jmx_port":-1,"port":…,"host":"127.0.0.1","version":5,"timestamp":"…"}
/brokers/seqid v0 null
/brokers/topics v0 null
/brokers/topics/orders v0 {"partitions":{"0":[0],"1":[0]},"topic_id":"…","adding_replicas":{},"removing_replicas":{},"version":3}
/brokers/topics/orders/partitions v0 null
/brokers/topics/orders/partitions/0 v0 null
/brokers/topics/orders/partitions/0/state v0 {"controller_epoch":1,"leader":0,"version":1,"leader_epoch":0,"isr":[0]}
/brokers/topics/orders/partitions/1 v0 null
/brokers/topics/orders/partitions/1/state v0 {"controller_epoch":1,"leader":0,"version":1,"leader_epoch":0,"isr":[0]}
/cluster v0 null
/cluster/id v0 {"version":"1","id":"…"}
/config v0 null
/config/brokers v0 null
/config/changes v0 null
/config/clients v0 null
/config/ips v0 null
/config/topics v0 null
/config/topics/orders v0 {"version":1,"config":{"retention.ms":"60000"}}
/config/users v0 null
/consumers v0 null
/controller EPHEMERAL v0 {"version":2,"brokerid":0,"timestamp":"…","kraftControllerEpoch":-1}
/controller_epoch v1 1
/feature v0 {"features":{},"version":2,"status":1}
/isr_change_notification v0 null
/latest_producer_id_block v0 null
/log_dir_event_notification v0 null`.split('\n')

test('a broker with one topic creates the same znodes as Apache’s', async () => {
  await using cluster = await InspectableCluster.start(1)
  assert.equal((await create(cluster, 0, 'orders', 2, 1)).errorCode, errorCode.NONE)
  assert.deepEqual(await tree(cluster.brokers.get(0)!), apacheTree)
})

test('topics are created, extended, configured and deleted, and a new controller knows them', async () => {
  await using cluster = await InspectableCluster.start(3)
  const controller = controllerOf(cluster)
  const other = [...cluster.brokers.keys()].find(id => id !== controller.id)!

  assert.equal((await create(cluster, other, 'orders', 3, 3)).errorCode, errorCode.NOT_CONTROLLER)
  const created = await create(cluster, controller.id, 'orders', 3, 3)
  assert.equal(created.errorCode, errorCode.NONE)
  assert.equal(
    (await create(cluster, controller.id, 'orders', 3, 3)).errorCode,
    errorCode.TOPIC_ALREADY_EXISTS,
  )
  assert.equal(
    (await create(cluster, controller.id, 'big', 1, 4)).errorCode,
    errorCode.INVALID_REPLICATION_FACTOR,
  )

  const grown = await cluster.client.requestTo(
    cluster.address(controller.id),
    createPartitions,
    3,
    { topics: [{ name: 'orders', count: 5, assignments: null }], timeoutMs: 15_000 },
    patient,
  )
  assert.equal(grown.results[0]!.errorCode, errorCode.NONE)

  // A configuration can be changed at any broker, and reaches all others.
  const altered = await cluster.client.requestTo(
    cluster.address(other),
    incrementalAlterConfigs,
    1,
    {
      resources: [
        {
          resourceType: 2,
          resourceName: 'orders',
          configs: [{ name: 'cleanup.policy', configOperation: 2, value: 'compact' }],
        },
      ],
    },
    patient,
  )
  assert.equal(altered.responses[0]!.errorCode, errorCode.NONE)
  await until(
    () => [...cluster.brokers.values()].every(one => one.configs.topicTexts('orders').has('cleanup.policy')),
    () => cluster.log(),
  )
  const described = await cluster.client.requestTo(
    cluster.address(controller.id),
    describeConfigs,
    4,
    {
      resources: [
        { resourceType: 2, resourceName: 'orders', configurationKeys: ['cleanup.policy', 'retention.ms'] },
      ],
    },
    patient,
  )
  assert.deepEqual(
    described.results[0]!.configs.map(({ name, value, configSource }) => ({ name, value, configSource })),
    [
      { name: 'cleanup.policy', value: 'delete,compact', configSource: 1 },
      { name: 'retention.ms', value: '60000', configSource: 1 },
    ],
  )

  await cluster.stopBroker(controller.id)
  await until(
    () => controllerOf(cluster) !== undefined,
    () => `nobody became controller:\n${cluster.log()}`,
  )
  const successor = controllerOf(cluster)
  await until(
    () =>
      [...cluster.brokers.values()].every(({ metadata }) =>
        [0, 1, 2, 3, 4].every(index => {
          const leader = metadata.partition('orders', index)?.leader ?? -1
          return leader >= 0 && leader !== controller.id
        }),
      ),
    () => `a partition has no living leader:\n${cluster.log()}`,
  )

  // The topic is deleted only after the stopped broker has returned and deleted its replicas.
  const remove = () =>
    cluster.client.requestTo(
      cluster.address(successor.id),
      deleteTopics,
      6,
      { topics: [{ name: null, topicId: created.topicId }], timeoutMs: 15_000 },
      patient,
    )
  assert.equal((await remove()).responses[0]!.errorCode, errorCode.NONE)
  assert.notEqual(await successor.zookeeper.exists('/brokers/topics/orders'), null)
  await cluster.startBroker(controller.id)
  await until(
    async () => (await successor.zookeeper.exists('/brokers/topics/orders')) === null,
    () => `the topic stays:\n${cluster.log()}`,
  )
  assert.equal(await successor.zookeeper.exists('/config/topics/orders'), null)
  assert.equal((await create(cluster, successor.id, 'orders', 1, 3)).errorCode, errorCode.NONE)
})
