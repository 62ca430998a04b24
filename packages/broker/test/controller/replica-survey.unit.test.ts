import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { brokersChanged } from '../../src/controller/broker-changes.ts'
import { leaderAndIsrAnswered } from '../../src/controller/control-answers.ts'
import { mayHaveMore, reportCode } from '../../src/controller/replica-survey.ts'
import { ask, cluster } from '../controller-world.ts'

/** Broker 1 is the only in-sync replica of orders-0, and has just refused to lead it. */
function afterRefusal() {
  const { world, context } = cluster()
  world.run(ask(context, [1]))
  const state = () => world.state('orders', 0)!
  const respond = (broker: number, code: number, leaderEpoch = state().leaderEpoch) => {
    const { topicId } = context.topics.get('orders')!
    const role = { partitionIndex: 0, leaderEpoch }
    const roles = { topicStates: [{ topicId, partitionStates: [role] }] }
    const partitionErrors = [{ topicName: '', partitionIndex: 0, errorCode: code }]
    const answer = { errorCode: 0, partitionErrors: [], topics: [{ topicId, partitionErrors, logEnds: [] }] }
    world.run(leaderAndIsrAnswered(context, context.brokers.get(broker)!, roles as never, answer))
  }
  respond(1, reportCode['no log'])
  assert.equal(state().leader, -1)
  respond(1, reportCode['no log'])
  return { world, context, state, respond }
}

test('the replica without a log leads once every other replica has reported that it has no records', () => {
  const { state, respond } = afterRefusal()
  respond(2, reportCode['empty log'])
  assert.equal(state().leader, -1)
  respond(3, reportCode['no log'])
  assert.deepEqual([state().leader, state().leaderRecoveryState], [1, 0])
})

test('a report from before the last leader does not count', () => {
  const { state, respond } = afterRefusal()
  for (const broker of [2, 3]) respond(broker, reportCode['empty log'], state().leaderEpoch - 2)
  assert.equal(state().leader, -1)
})

test('a broker that has restarted must report again', () => {
  const { world, context, state, respond } = afterRefusal()
  respond(2, reportCode['no log'])
  world.broker(2)
  world.run(brokersChanged(context))
  respond(3, reportCode['no log'])
  assert.equal(state().leader, -1)
})

test('a replica that takes its role without a report counts as having records', () => {
  const { state, respond } = afterRefusal()
  respond(2, errorCode.NONE)
  respond(3, reportCode['no log'])
  assert.equal(state().leader, -1)
})

test('a log has more than another if its last record has a later epoch, or else a higher offset', () => {
  const log = (lastEpoch: number, endOffset: number) =>
    ({ finding: 'records', logEnd: { lastEpoch, endOffset } }) as const
  assert.equal(mayHaveMore(log(3, 10), log(3, 9)), true)
  assert.equal(mayHaveMore(log(3, 9), log(3, 9)), false)
  assert.equal(mayHaveMore(log(2, 10), log(3, 9)), false, 'the later epoch has overruled those records')
  assert.equal(mayHaveMore(log(3, 9), log(2, 10)), true)
  assert.equal(mayHaveMore(log(-1, 10), log(3, 9)), true, 'deleted records have no epoch')
  assert.equal(mayHaveMore({ finding: 'records', logEnd: null }, log(3, 9)), true, 'an earlier release')
})
