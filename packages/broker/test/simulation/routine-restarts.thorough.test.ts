import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { clusterOf, during, SimulatedBroker } from '../../../test-support/src/simulation/cluster.ts'
import { Duplicates } from './duplicates.ts'
import { clusterWithOrders } from './orders.ts'
import { isReady, rollingRestartSettings, runRollingRestart } from './rolling-restart.ts'

async function scene(seed = 1, settings = {}) {
  const spread = [
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
  ]
  const made = await clusterWithOrders(seed, spread, {
    'min.insync.replicas': 2,
    'controlled.shutdown.retry.backoff.ms': 5_000,
    ...settings,
  })
  const brokers = made.cluster.brokers as [SimulatedBroker, SimulatedBroker, SimulatedBroker]
  await made.world.until('all are ready', 5_000, () => brokers.every(isReady))
  return { ...made, brokers, server: made.cluster.ensemble.members[0]! }
}

test('a rolling restart keeps min.insync.replicas', async () => {
  const { problems } = await runRollingRestart(
    clusterOf(3, new World(1), { settings: rollingRestartSettings }),
  )
  assert.deepEqual(problems, [])
})

test('brokers that all shut down at once do not wait for each other, and each gets ready on its own afterwards', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const { world, brokers } = await scene(seed)
    const beganMs = world.nowMs
    await during(world, 'all are down', Promise.all(brokers.map(broker => broker.shutDown())))
    assert.ok(world.nowMs - beganMs < 1_500, `${world.nowMs - beganMs} ms`)
    for (const broker of brokers) {
      broker.boot()
      await world.until('it is ready', 5_000, () => isReady(broker))
    }
  }
})

test('a broker stays ready while a ZooKeeper server restarts and the other brokers crash', async () => {
  const { world, brokers, server } = await scene(1, { 'zookeeper.session.timeout.ms': 4_000 })
  for (const one of [server, brokers[1], brokers[2]]) one.kill()
  server.boot()
  const endMs = world.nowMs + 8_000
  await world.until('time has passed', 9_000, () => {
    assert.deepEqual(brokers[0].broker!.notReadyBecause(), [])
    return world.nowMs > endMs
  })
})

for (const [reason, settings] of [
  ['there is no progress', {}],
  ['vivarium.shutdown.max.wait.ms has passed', { 'vivarium.shutdown.max.wait.ms': 100 }],
] as const)
  test(`a shutdown stops waiting for a replica when ${reason}`, async () => {
    const { world, brokers, client } = await scene(1, settings)
    const [leader, lagging] = brokers.filter(({ broker }) => !broker!.controller.isActive) as typeof brokers
    world.partition([lagging.host], [leader.host], false)
    await during(world, 'a write ends', client.write(leader.id, 'orders', leader.id - 1, 'x'))
    await world.until('it reports its lag', 10_000, () =>
      /outside the ISR/.test(lagging.broker!.problems().join()),
    )
    await world.pass(100)
    await during(world, 'it is down', leader.shutDown())
    assert.match(leader.log, new RegExp(`waiting for broker ${lagging.id} to catch up.*: ${reason}`))
  })

test('a shutdown stops waiting for a replica when the broker has lost its session, and so gets no more news', async () => {
  const { world, brokers, client } = await scene()
  const [leader, lagging] = brokers.filter(({ broker }) => !broker!.controller.isActive) as typeof brokers
  const controller = brokers.find(({ broker }) => broker!.controller.isActive)!
  const index = leader.id - 1
  world.partition([lagging.host], [leader.host], false)
  await during(world, 'a write ends', client.write(leader.id, 'orders', index, 'x'))
  await world.until('it reports its lag', 10_000, () =>
    /outside the ISR/.test(lagging.broker!.problems().join()),
  )
  await world.pass(100)
  void leader.shutDown()
  await world.until('it waits', 15_000, () => leader.log.includes('is delayed'))
  leader.machine.freeze()
  world.network.heal()
  await world.pass(5_000)
  // The replica keeps growing, which looks like progress.
  for (let i = 0; i < 150 && leader.isUp; i++) {
    const successor = controller.broker!.metadata.partition('orders', index)!.leader
    await during(world, 'a write ends', client.write(successor, 'orders', index, 'x'))
    if (i === 0) leader.machine.thaw()
    await world.pass(200)
  }
  assert.equal(leader.isUp, false)
})

test('a broker on a clone of a running broker’s machine exits, and the original stays registered', async () => {
  const { world, brokers } = await scene()
  const { epoch } = brokers[0].broker!
  const clone = new Duplicates(world).start(brokers[0], { hasCopiedSession: true })
  await world.until('the clone exits', 20_000, () => !clone.isUp)
  assert.match(String(clone.failure), /is taken/)
  assert.equal(brokers[0].broker!.epoch, epoch)
})

test('if another process takes the id of a paused broker, the broker reports this, and registers again once the id is free', async () => {
  const {
    world,
    brokers: [original],
  } = await scene()
  const machine = world.machine(original.host)
  machine.freeze()
  const other = new SimulatedBroker(original.id, world, original.settings, '10.0.30.1')
  other.boot()
  await world.until('the other has the id', 20_000, () => other.isServing)
  machine.thaw()
  await world.pass(25_000)
  assert.match(original.broker!.notReadyBecause().join(), /not registered: .*is taken/)
  assert.match(original.broker!.problems().join(), /not registered: .*is taken/)
  other.kill()
  await world.until(
    'it is in sync',
    20_000,
    () => isReady(original) && original.broker!.problems().length === 0,
  )
})

test('brokers name the cause when ZooKeeper has lost its volume', async () => {
  const {
    world,
    brokers: [one],
    server,
  } = await scene()
  server.kill()
  world.machine(server.host).disk.replace('/data/version-2')
  server.boot()
  await world.pass(12_000)
  assert.match(one.broker!.problems().join(), /ZooKeeper has lost data.*Fix: mount/)
  assert.match(one.log, /error .*ZooKeeper has lost data/)
  one.kill()
  one.boot()
  await world.until('it exits', 5_000, () => !one.isUp)
  assert.match(String(one.failure), /If ZooKeeper has lost its data, mount/)
})
