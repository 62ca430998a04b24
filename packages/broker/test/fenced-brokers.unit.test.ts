import assert from 'node:assert/strict'
import { test } from 'node:test'
import { brokersChanged } from '../src/controller/broker-changes.ts'
import type { ControllerContext } from '../src/controller/controller-context.ts'
import { takeOver } from '../src/controller/failover.ts'
import { suspicionPath, writeSuspicion } from '../src/metadata/suspicion-znode.ts'
import { paths } from '../src/metadata/zookeeper-layout.ts'
import { ask, cluster, kill, respond, start, type World } from './controller-world.ts'

function storeFence(world: World, id: number): void {
  const brokerEpoch = Number(world.znodes.get(paths.broker(id))!.czxid)
  world.put(suspicionPath(id), writeSuspicion({ brokerEpoch, state: 'fenced', observers: [8, 9] }))
}

function fence(world: World, context: ControllerContext, id: number): void {
  storeFence(world, id)
  world.run(brokersChanged(context))
}

function stateOf(world: World): string {
  const { leader, isr } = world.state('orders', 0)!
  return `leader=${leader} isr=${isr}`
}

test('a fenced broker loses its partitions, and is live again with its next registration', () => {
  const { world, context } = cluster()
  fence(world, context, 1)
  assert.equal(stateOf(world), 'leader=2 isr=2,3')
  world.run(ask(context, [1, 2, 3]))
  assert.equal(stateOf(world), 'leader=2 isr=2,3')
  world.broker(1)
  world.run(brokersChanged(context))
  world.run(ask(context, [1, 2, 3]))
  assert.equal(stateOf(world), 'leader=2 isr=1,2,3')
})

test('no replica replaces a fenced last member of the ISR before its session has expired', () => {
  for (const options of [{ uncleanLeaderElection: true }, { minIsr: 2 }]) {
    const { world, context } = cluster(options)
    world.run(ask(context, [1]))
    fence(world, context, 1)
    for (const id of [2, 3]) respond(world, context, id)
    assert.equal(stateOf(world), 'leader=-1 isr=1')
    const next = world.context({ ...options, epoch: 2 })
    world.run(takeOver(next))
    for (const id of [2, 3]) respond(world, next, id)
    assert.equal(stateOf(world), 'leader=-1 isr=1')
    kill(world, next, 1)
    assert.equal(stateOf(world), 'leader=2 isr=2')
  }
})

test('no unclean election discards the records of a fenced replica that is complete', () => {
  const { world, context } = cluster({ uncleanLeaderElection: true, minIsr: 2 })
  world.run(ask(context, [1, 2]))
  fence(world, context, 2)
  kill(world, context, 1)
  respond(world, context, 3)
  assert.equal(stateOf(world), 'leader=-1 isr=1')
  start(world, context, 2)
  assert.equal(stateOf(world), 'leader=2 isr=2')
})

test('a last member of the ISR that registers again before the controller sees its fence keeps its records', () => {
  const { world, context } = cluster({ uncleanLeaderElection: true })
  world.run(ask(context, [1]))
  storeFence(world, 1)
  world.broker(1)
  world.run(brokersChanged(context))
  for (const id of [2, 3, 1]) respond(world, context, id)
  assert.equal(stateOf(world), 'leader=1 isr=1')
})

test('a suspicion that cannot be read is logged and fences nobody', () => {
  const { world, context } = cluster()
  world.put(suspicionPath(1), '{"state":"gone"}')
  world.run(brokersChanged(context))
  assert.equal(stateOf(world), 'leader=1 isr=1,2,3')
  assert.match(world.notes.at(-1)!, /suspicions\/1 has the unknown state gone/)
})
