import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess, until } from '../../brokers.ts'
import { without } from '../../peers.ts'
import { java, linesOf } from '../../programs.ts'

test('a Vivarium broker creates the same znodes as Apache’s, and adds only its generations', {
  skip: without('apache-3.9'),
}, async () => {
  // An expired session would change the epochs in one of the trees.
  const sessionTimeoutMs = 120_000
  const settings = [`zookeeper.session.timeout.ms=${sessionTimeoutMs}`]
  await using ensemble = await Processes.configure(3, { config: { maxSessionTimeout: sessionTimeoutMs } })
  for (const id of [1, 2, 3]) ensemble.start(id)
  await ensemble.serving([1, 2, 3])
  const servers = ensemble.clientPorts.map(port => `127.0.0.1:${port}`).join(',')
  await using ours = await BrokerProcess.configure(1, `${servers}/ours`, settings)
  await using apaches = await BrokerProcess.configure(1, `${servers}/apaches`, settings)
  await ours.startOurs()
  await apaches.startApache()
  const trees = await Promise.all(
    [ours, apaches].map(async broker => {
      await makeTopic(broker)
      await using zookeeper = broker.openZooKeeper()
      await until(
        async () => (await zookeeper.exists('/brokers/topics/orders/partitions/1/state')) !== null,
        () => broker.output,
      )
      return await readTree(zookeeper)
    }),
  )
  const { '/brokers/generations': parent, '/brokers/generations/1': generations, ...common } = trees[0]!
  assert.ok(parent !== undefined && generations !== undefined)
  assert.deepEqual(common, trees[1])
})

async function makeTopic({ address }: BrokerProcess): Promise<void> {
  const topic = ['--create', '--topic', 'orders', '--partitions', '2', '--config', 'retention.ms=60000']
  linesOf(
    await java('apache-3.9', 'org.apache.kafka.tools.TopicCommand', [
      '--bootstrap-server',
      address,
      ...topic,
    ]),
  )
}

/** Reads all znodes by path, without values that differ between clusters, such as ids and times. */
async function readTree(zookeeper: ZooKeeper, path = '/'): Promise<Record<string, unknown>> {
  const { data, stat } = await zookeeper.getData(path)
  const { acl } = await zookeeper.getAcl(path)
  const isEphemeral = stat.ephemeralOwner !== 0n
  const tree: Record<string, unknown> = {
    [path]: { data: masked(data?.toString() ?? null), isEphemeral, acl },
  }
  const { children } = await zookeeper.getChildren(path)
  for (const name of children.sort())
    Object.assign(tree, await readTree(zookeeper, path === '/' ? `/${name}` : `${path}/${name}`))
  return tree
}

function masked(text: string | null): unknown {
  return (
    text
      ?.replace(/("timestamp":)("\d+")/, '$1"…"')
      .replace(/("id":)"[\w-]{22}"/, '$1"…"')
      .replace(/("topic_id":)"[\w-]{22}"/, '$1"…"')
      .replace(/127\.0\.0\.1:\d+/g, '127.0.0.1:…')
      .replace(/("port":)\d+/, '$1…')
      // Apache's brokers have no features in a cluster with ZooKeeper.
      .replace(/("features":){"group.version":.*?}}/, '$1{}')
  )
}
