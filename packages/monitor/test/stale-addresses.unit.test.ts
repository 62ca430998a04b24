// A restarted pod has a new IP address, while DNS may give the monitor the old address for another 30 s. The
// other brokers then list a broker that the monitor cannot reach.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BrokerStatus } from '../src/records.ts'
import { broker, type Scene, Story } from './scenes.ts'

const stopped = (id: number) => ({ ...broker(id), isUp: false, hasLeft: true as const })
const unreachable = (id: number) => ({ ...broker(id), isUp: false, isRegistered: true as const })
const logOf = (id: number, event: string) => [
  { server: `broker-${id}`, level: 'INFO' as const, message: `[KafkaServer id=${id}] ${event}` },
]
const onlyBroker2Unreachable = { brokers: [broker(0), broker(1), unreachable(2)] }
const isBrokerDown = (story: Story) => story.alerts.some(({ rule }) => rule === 'BrokerDown')

function afterRestartOfBroker2(): Story {
  const story = new Story()
  story.play(5)
  story.play(1, { logs: logOf(2, 'shutting down') })
  story.play(3, { brokers: { brokers: [broker(0), broker(1), stopped(2)] } })
  story.play(1, { logs: logOf(2, 'started'), brokers: onlyBroker2Unreachable })
  return story
}

test('a restarted broker that is registered but unreachable is reported only after the grace period', () => {
  const story = afterRestartOfBroker2()
  story.play(58, { brokers: onlyBroker2Unreachable })
  assert.equal(isBrokerDown(story), false)
  story.play(10, { brokers: onlyBroker2Unreachable })
  assert.equal(isBrokerDown(story), true)
})

test('no alert fires if a rolling restart stops the next broker before the monitor can reach the previous broker', () => {
  const story = afterRestartOfBroker2()
  story.play(1, { logs: logOf(1, 'shutting down'), brokers: onlyBroker2Unreachable })
  story.play(14, { brokers: { brokers: [broker(0), stopped(1), unreachable(2)] } })
  assert.equal(isBrokerDown(story), false)
})

test('a restarted broker loses the longer grace period when it loses its registration', () => {
  const story = afterRestartOfBroker2()
  story.play(19, { brokers: { brokers: [broker(0), broker(1), stopped(2)] } })
  assert.equal(isBrokerDown(story), true)
})

test('a broker that crashes gets no grace period, although it is still registered', () => {
  const story = new Story()
  story.play(5, { logs: logOf(2, 'started') })
  story.play(7, { brokers: onlyBroker2Unreachable })
  assert.equal(isBrokerDown(story), true)
})

const down = { role: 'down' } as const
const noController = { leaderId: null, epoch: 3, voters: [], error: 'timed out' }
const signsOfAnOutdatedList: Record<string, Scene> = {
  'ZooKeeper has no quorum': { metrics: { all: down, 'server-1': { role: 'looking' } } },
  'the controller quorum has no leader': { brokers: { quorum: noController } },
  'writes wait for a follower': { brokers: { stalled: { count: 1, names: ['orders-0'] } } },
}

for (const [sign, scene] of Object.entries(signsOfAnOutdatedList))
  test(`a registration gives no longer grace period while ${sign}`, () => {
    const story = afterRestartOfBroker2()
    story.play(19, { ...scene, brokers: { ...scene.brokers, ...onlyBroker2Unreachable } })
    assert.ok(story.firing().includes('BrokerDown'))
  })

test('a registration still counts during an election in ZooKeeper', () => {
  const story = afterRestartOfBroker2()
  story.play(20, { brokers: onlyBroker2Unreachable })
  story.play(8, { metrics: { all: { role: 'looking' } }, brokers: onlyBroker2Unreachable })
  assert.equal(isBrokerDown(story), false)
})

/** Stops broker 2, whose start the monitor cannot see in its log, and then broker 1. */
function restartTwo(firstSample: BrokerStatus): Story {
  const story = new Story()
  story.play(5)
  story.play(1, { logs: logOf(2, 'shutting down') })
  story.play(1, { brokers: { brokers: [broker(0), broker(1), firstSample] } })
  story.play(1, { logs: logOf(1, 'shutting down'), brokers: onlyBroker2Unreachable })
  story.play(14, { brokers: { brokers: [broker(0), stopped(1), unreachable(2)] } })
  return story
}

test('a stopped broker counts as registered again only after it has left or handed over its partitions', () => {
  assert.equal(isBrokerDown(restartTwo(stopped(2))), false)
  assert.equal(isBrokerDown(restartTwo({ ...unreachable(2), leads: 0 })), false)
  assert.deepEqual(restartTwo(unreachable(2)).firing(), ['BrokerDown', 'BrokerDown'])
})
