// On a real machine, each timer that fires wakes the process up, which is most of what an idle broker costs.
// Counting timers shows a regression without a clock.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { errorCode, heartbeat, joinGroup } from '@vivarium/kafka-protocol'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders } from './orders.ts'

/** A cluster in which every broker leads a partition and follows the other two brokers. */
async function idleCluster(t: TestContext) {
  const assignments = [
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
  ]
  let fired = 0
  const counted = (task: () => void) => () => {
    fired++
    task()
  }
  const made = await clusterWithOrders(1, assignments, {}, ({ world, brokers }) => {
    for (const { host } of brokers) {
      const machine = world.machine(host)
      const start = machine.start.bind(machine)
      t.mock.method(machine, 'start', (): ReturnType<typeof start> => {
        const { clock, ...rest } = start()
        const after: typeof clock.after = (ms, task) => clock.after(ms, counted(task))
        const every: typeof clock.every = (ms, task) => clock.every(ms, counted(task))
        return { ...rest, clock: { ...clock, after, every } }
      })
    }
  })
  await made.world.pass(5_000)
  const timersPerSecond = async () => {
    const before = fired
    await made.world.pass(20_000)
    return (fired - before) / 20 / assignments.length
  }
  return { ...made, timersPerSecond }
}

test('an idle broker without groups fires at most 20 timers per second', async t => {
  const { timersPerSecond } = await idleCluster(t)
  const rate = await timersPerSecond()
  assert.ok(rate <= 20, `${rate} timers per second`)
})

test('a coordinator that has had no groups expires the members of its first group', async t => {
  const { world, client } = await idleCluster(t)
  const groupId = 'readers'
  let coordinator: number | null = null
  while (coordinator === null)
    coordinator = await during(world, 'it is answered', client.coordinator(groupId))
  await world.pass(5_000)
  const joining = client.ask(
    coordinator,
    joinGroup,
    3,
    {
      groupId,
      sessionTimeoutMs: 6_000,
      rebalanceTimeoutMs: 6_000,
      memberId: '',
      protocolType: 'other',
      protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
    },
    10_000,
  )
  const { errorCode: code, memberId, generationId } = (await during(world, 'a member joins', joining))!
  assert.equal(code, errorCode.NONE)
  await world.pass(6_200)
  const late = client.ask(coordinator, heartbeat, 2, { groupId, memberId, generationId })
  assert.equal((await during(world, 'it is answered', late))!.errorCode, errorCode.UNKNOWN_MEMBER_ID)
})

test('a check that hangs is not started again, and delays no other check', async () => {
  const { world, cluster } = await clusterWithOrders(1, [[1]])
  const { disks } = cluster.brokers[0]!.broker!.replicas
  const runs = { hanging: 0, other: 0 }
  disks.everySecond('Hanging', () => new Promise(() => runs.hanging++))
  disks.everySecond('Counting', async () => void runs.other++)
  await world.pass(5_000)
  assert.deepEqual(runs, { hanging: 1, other: 5 })
})

test('a check keeps running after operational errors, but stops at its first bug', async () => {
  const { world, cluster } = await clusterWithOrders(1, [[1]])
  let runs = 0
  cluster.brokers[0]!.broker!.replicas.disks.everySecond('Counting', async () => {
    throw ++runs < 3 ? new Error('timed out') : new RangeError('planted')
  })
  await assert.rejects(world.pass(5_000), /"Counting" of broker 1/)
  await world.pass(5_000)
  assert.equal(runs, 3)
})
