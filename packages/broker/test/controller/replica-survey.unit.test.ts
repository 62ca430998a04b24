import assert from 'node:assert/strict'
import { test } from 'node:test'
import { brokersChanged } from '../../src/controller/broker-changes.ts'
import { takeOver } from '../../src/controller/failover.ts'
import { reassign } from '../../src/controller/reassignment.ts'
import { reportCode } from '../../src/controller/replica-survey.ts'
import { paths } from '../../src/metadata/zookeeper-layout.ts'
import { ask, cluster, kill, respond } from '../controller-world.ts'

const noLog = { code: reportCode['no log'] }
const crashed = { hasCrashed: true }

function withHelpers({ world, context }: ReturnType<typeof cluster>) {
  return {
    world,
    context,
    state: () => world.state('orders', 0)!,
    answer: (broker: number, options?: Parameters<typeof respond>[3]) =>
      respond(world, context, broker, options),
  }
}

/** Broker 1 is the only in-sync replica of orders-0, and has just refused to lead it. */
function afterRefusal() {
  const site = withHelpers(cluster())
  site.world.run(ask(site.context, [1]))
  site.answer(1, noLog)
  assert.equal(site.state().leader, -1)
  site.answer(1, noLog)
  return site
}

/** All brokers went down, and these have registered again. Broker 1 is in sync, and broker 2 is eligible. */
function afterCrash(...ids: number[]) {
  const site = withHelpers(cluster({ minIsr: 2 }))
  for (const id of [3, 2, 1]) kill(site.world, site.context, id)
  for (const id of ids) site.world.broker(id)
  site.world.run(brokersChanged(site.context))
  return site
}

test('the replica without a log leads once every other replica has reported that it has no records', () => {
  const { state, answer } = afterRefusal()
  answer(2, { endOffset: 0 })
  assert.equal(state().leader, -1)
  answer(3, noLog)
  assert.deepEqual([state().leader, state().leaderRecoveryState], [1, 0])
})

test('a report from before the last leader does not count', () => {
  const { state, answer } = afterRefusal()
  for (const broker of [2, 3]) answer(broker, { endOffset: 0, leaderEpoch: state().leaderEpoch - 2 })
  assert.equal(state().leader, -1)
})

test('a broker that has restarted must report again', () => {
  const { world, context, state, answer } = afterRefusal()
  answer(2, noLog)
  world.broker(2)
  world.run(brokersChanged(context))
  answer(3, noLog)
  assert.equal(state().leader, -1)
})

test('a quorum elects a leader when the grace period of its answers has ended', () => {
  const { world, state, answer } = afterCrash(1, 3)
  answer(1, crashed)
  answer(3, { ...crashed, endOffset: 2 })
  const [first, second] = world.scheduled
  world.run(first!())
  assert.equal(state().leader, -1)
  world.run(second!())
  assert.deepEqual([state().leader, state().isr, state().eligibleLeaders], [3, [3], [1, 2]])
})

test('the controller logs which brokers a partition waits for, unless the grace period ends in an election', () => {
  const notesWith = (...ids: number[]) => {
    const { world, answer } = afterCrash(...ids)
    for (const id of ids) answer(id, crashed)
    for (const decide of world.scheduled) world.run(decide())
    return world.notes.filter(note => note.includes('offline after a crash')).join('\n')
  }
  assert.match(notesWith(1), /orders-0\. Fix: start broker 2 or 3\. .* unclean --all-topic-partitions$/)
  assert.equal(notesWith(1, 3), '')
})

test('a new controller asks again, even if the brokers have registered before the last change', () => {
  const site = afterCrash(1)
  site.world.run(reassign(site.context, site.context.partition('orders', 0)!, [2, 1, 3]))
  const next = site.world.context({ minIsr: 2, epoch: 2 })
  site.world.run(takeOver(next))
  assert.equal(site.state().leader, -1)
  respond(site.world, next, 1)
  assert.equal(site.state().leader, 1)
})

test('a replica that answers without a log is not eligible afterwards', () => {
  const { state, answer } = afterCrash(1, 2)
  answer(1, noLog)
  answer(2)
  assert.deepEqual([state().leader, state().eligibleLeaders], [2, []])
})

test('the answer of a replica that a reassignment has dropped does not count when it is added again', () => {
  const { world, context, state, answer } = afterCrash(1, 4)
  const moveTo = (target: number[] | null) =>
    world.run(reassign(context, context.partition('orders', 0)!, target))
  moveTo([1, 2, 4])
  answer(1, crashed)
  answer(4, { endOffset: 2 })
  moveTo(null)
  moveTo([1, 2, 4])
  for (const decide of world.scheduled) world.run(decide())
  assert.equal(state().leader, -1)
})

for (const event of ['a change of brokers', 'its takeover']) {
  test(`a leader that has restarted is asked, even if the controller stops in the middle of ${event}`, () => {
    for (let steps = 0, isDone = false; !isDone; steps++) {
      const { world, context } = cluster({ minIsr: 2 })
      for (const id of [2, 3]) world.znodes.delete(paths.broker(id))
      world.broker(1)
      const deciding =
        event === 'its takeover' ? takeOver(world.context({ minIsr: 2, epoch: 2 })) : brokersChanged(context)
      isDone = world.runPart(deciding, steps)
      const next = world.context({ minIsr: 2, epoch: 3 })
      world.run(takeOver(next))
      assert.equal(world.state('orders', 0)!.leader, -1, `after ${steps} steps`)
      respond(world, next, 1)
      assert.equal(world.state('orders', 0)!.leader, 1, `after ${steps} steps`)
    }
  })
}
