import assert from 'node:assert/strict'
import { test } from 'node:test'
import { clientOn } from '../../../../test-support/src/simulation/during.ts'
import { hostOf } from '../../../../test-support/src/simulation/ensemble.ts'
import { writeConfig } from '../../../src/metadata/zookeeper-layout.ts'
import { scene } from './scene.ts'

test('a recreated topic does not inherit the deleted topic’s configuration from a lagging ZooKeeper server', async () => {
  const { world, run, server } = await scene(1, { 'zookeeper.connect': `${hostOf(1)}:2181` }, 3)
  const { configs, zookeeper: lagging } = server(1).broker!
  const current = clientOn('10.0.9.3', world, `${hostOf(3)}:2181`)
  const path = '/config/topics/t'
  await run(current.create(path, writeConfig({ 'retention.ms': '1000' })))
  await world.pass(100)
  for (const id of [2, 3]) world.network.block(hostOf(id), hostOf(1))
  await run(current.delete(path))
  await run(current.create(path, writeConfig({ 'retention.ms': '-1' })))
  assert.match(String((await run(lagging.getData(path))).data), /1000/)
  const loaded = configs.loadTopic('t')
  await world.pass(100)
  world.network.heal()
  await run(loaded)
  assert.equal(configs.topicTexts('t').get('retention.ms'), '-1')
})

test('all brokers apply a configuration whose writer crashes right after ZooKeeper has stored it', async () => {
  const { world, ensemble, server, create, logOn } = await scene(2)
  await create([2])
  const stored = () => String(ensemble.members[0]!.server!.database!.tree.named('/config/topics/t')!.data)
  void server(1).broker!.configs.write('topics', 't', { 'retention.ms': '123456' })
  await world.until('the configuration is stored', 1_000, () => stored().includes('123456'))
  server(1).kill()
  await world.pass(1_000)
  assert.equal(logOn(2).config.retentionMs, 123_456)
})
