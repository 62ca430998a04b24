// Runs each of the operator's jobs through the command line and through the dashboard, and expects the same
// effect or the same refusal. Each front end gets a topic and a group of its own.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { Dashboard } from '@vivarium/dashboard'
import { liftThrottle, OwnThrottle } from '@vivarium/jobs/internal'
import { Admin, Cluster, KafkaError, Producer } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { createApi } from '../../../dashboard/src/server/api.ts'
import { longTimeouts } from '../../../test-support/src/long-timeouts.ts'
import { until } from '../../../test-support/src/until.ts'
import { runCommand } from '../run-command.ts'

const parts = new AsyncDisposableStack()
let servers: TestCluster
let cluster: Cluster
let admin: Admin
let origin: string
let topicCount = 0

before(async () => {
  servers = parts.use(await startCluster({ brokers: 3, brokerSettings: longTimeouts }))
  const { bootstrapServers, zookeeperConnect: address } = servers
  cluster = parts.use(new Cluster({ bootstrapServers }))
  admin = new Admin(cluster)
  const dashboard = new Dashboard(
    {
      cluster: 'c',
      host: '127.0.0.1',
      port: 0,
      readOnly: false,
      bootstrapServers,
      servers: [{ name: 'server-1', address }],
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  parts.defer(() => dashboard.stop())
  origin = `http://127.0.0.1:${await dashboard.start()}`
})
after(() => parts.disposeAsync())

/** A job resolves to its refusal, or to null once it has run. */
interface FrontEnd {
  replicate(topic: string, factor: number, throttle?: number): Promise<string | null>
  truncate(topic: string): Promise<string | null>
  /** Shifts the offsets of the group that has the topic's name. */
  shift(topic: string, by: number): Promise<string | null>
}

function type(command: string, line: string) {
  const argv = [...line.split(' '), '--bootstrap-server', servers.bootstrapServers.join()]
  return runCommand(command, argv, '', { isShortName: true })
}

async function refusalOf(command: string, line: string): Promise<string | null> {
  const { exitCode, stderr } = await type(command, line)
  return exitCode === 0 ? null : stderr
}

async function ask(method: string, path: string, body?: object) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(`${origin}/api${path}`, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) }),
  })
  const answer = (await response.json()) as { error?: string; moves: { bytes: number }[] }
  return { ...answer, error: answer.error ?? null }
}

const frontEnds: Record<string, FrontEnd> = {
  'the command line': {
    replicate: (topic, factor, throttle) =>
      refusalOf('kafka-topics', `alter ${topic} -r ${factor}${throttle ? ` --throttle ${throttle}` : ''}`),
    truncate: topic => refusalOf('kafka-topics', `truncate ${topic}`),
    shift: (topic, by) =>
      refusalOf('kafka-consumer-groups', `reset ${topic} --topic ${topic} --shift-by ${by} --execute`),
  },
  'the dashboard': {
    async replicate(topic, factor, limit) {
      const plan = await ask('GET', `/moves/plan?goal=replication&topic=${topic}&replicas=${factor}`)
      if (plan.error !== null) return plan.error
      return (await ask('POST', '/moves', { moves: plan.moves.map(({ bytes: _, ...move }) => move), limit }))
        .error
    },
    truncate: async topic => (await ask('DELETE', `/topics/${topic}/records`)).error,
    shift: async (topic, at) =>
      (await ask('POST', `/groups/${topic}/offsets`, { topic, to: 'shift', at, isPreview: false })).error,
  },
}

const rateKey = 'follower.replication.throttled.rate'
const listKey = 'follower.replication.throttled.replicas'

/** Creates a topic with one partition and five records. */
async function newTopic(replicas: number[], configs: Record<string, string> = {}): Promise<string> {
  const topic = `topic-${++topicCount}`
  await admin.createTopics([{ name: topic, replicas: [replicas], configs }])
  await using producer = new Producer(cluster)
  for (let count = 0; count < 5; count++)
    await producer.send([{ topic, key: 'k', value: randomBytes(100_000) }])
  return topic
}

async function setRates(rate: number | null): Promise<void> {
  for (const id of [1, 2, 3])
    await admin.alterConfigs(
      { type: 'broker', name: String(id) },
      { [rateKey]: rate === null ? null : String(rate) },
    )
}

/** Everything that a job may change. `throttles` lists the brokers' rates and the topic's throttled replicas. */
async function stateOf(topic: string) {
  const { partitions } = (await admin.describeTopics([topic]))[0]!
  const { leader, replicas } = partitions[0]!
  const partition = [{ topic, partition: 0 }]
  const owners = [
    ...[...cluster.brokers.keys()].sort().map(id => ({ type: 'broker', name: String(id) }) as const),
    { type: 'topic', name: topic } as const,
  ]
  const configs = (await Promise.all(owners.map(owner => admin.describeConfigs(owner)))).flat()
  return {
    replicas: replicas.length,
    start: leader < 0 ? null : (await admin.listOffsets(partition, 'earliest'))[0]!.offset,
    committed: (await admin.listConsumerGroupOffsets(topic))[0]?.offset ?? null,
    throttles: configs
      .filter(({ name, isOwn }) => isOwn && name.includes('throttled'))
      .map(({ value }) => value),
  }
}

type State = Awaited<ReturnType<typeof stateOf>>

interface Case {
  prepare(): Promise<string>
  run(frontEnd: FrontEnd, topic: string): Promise<string | null>
  /** The refusal, or the part of the state that changes. */
  expected: RegExp | Partial<State>
}

async function withOffset(): Promise<string> {
  const topic = await newTopic([1])
  await admin.alterConsumerGroupOffsets(topic, [{ topic, partition: 0, offset: 3 }])
  return topic
}

/** Starts a reassignment that its throttle keeps from ending. */
async function moving(): Promise<string> {
  const topic = await newTopic([1], { [listKey]: '*' })
  await using producer = new Producer(cluster)
  for (let count = 0; count < 6; count++) await producer.send([{ topic, value: randomBytes(900_000) }])
  await admin.alterPartitionReassignments([{ topic, partition: 0, replicas: [1, 2] }])
  await until(async () => (await stateOf(topic)).replicas === 2)
  return topic
}

function runCases(cases: Record<string, Case>): void {
  for (const [title, { prepare, run, expected }] of Object.entries(cases))
    for (const [name, frontEnd] of Object.entries(frontEnds))
      test(`${title}, in ${name}`, async () => {
        const topic = await prepare()
        const before = await stateOf(topic)
        const refusal = await run(frontEnd, topic)
        if (expected instanceof RegExp) assert.match(refusal ?? 'no refusal', expected)
        else assert.equal(refusal, null)
        const wanted = JSON.stringify({ ...before, ...(expected instanceof RegExp ? {} : expected) })
        let found = ''
        await until(
          async () => {
            found = JSON.stringify(await stateOf(topic))
            return found === wanted
          },
          () => `${found} is not ${wanted}`,
        )
      })
}

describe('on a healthy cluster', () =>
  runCases({
    'a higher replication factor leaves no throttle behind': {
      prepare: () => newTopic([1]),
      run: (frontEnd, topic) => frontEnd.replicate(topic, 3, 50_000_000),
      expected: { replicas: 3 },
    },
    'the throttled replicas that a topic had before stay listed': {
      prepare: () => newTopic([1], { [listKey]: '0:3' }),
      run: (frontEnd, topic) => frontEnd.replicate(topic, 3, 50_000_000),
      expected: { replicas: 3 },
    },
    'fewer replicas than min.insync.replicas are refused': {
      prepare: () => newTopic([1, 2], { 'min.insync.replicas': '2' }),
      run: (frontEnd, topic) => frontEnd.replicate(topic, 1),
      expected: /needs 2 in-sync replicas/,
    },
    'a topic is emptied': {
      prepare: () => newTopic([1]),
      run: (frontEnd, topic) => frontEnd.truncate(topic),
      expected: { start: 5 },
    },
    'emptying a compacted topic is refused': {
      prepare: () => newTopic([1], { 'cleanup.policy': 'compact' }),
      run: (frontEnd, topic) => frontEnd.truncate(topic),
      expected: /cleanup.policy=compact,delete/,
    },
    'a shift ends at the start of the log': {
      prepare: withOffset,
      run: (frontEnd, topic) => frontEnd.shift(topic, -9),
      expected: { committed: 0 },
    },
    'a shift without a committed offset is refused': {
      prepare: () => newTopic([1]),
      run: (frontEnd, topic) => frontEnd.shift(topic, -1),
      expected: /no current committed offset/,
    },
  }))

describe('with a standing throttle and a running reassignment', () => {
  before(() => setRates(1_000))
  after(() => setRates(null))

  runCases({
    'another throttle is refused': {
      prepare: () => newTopic([1]),
      run: (frontEnd, topic) => frontEnd.replicate(topic, 2, 1_000_000),
      expected: /already have a replication throttle/,
    },
    'a change without a throttle keeps the standing one': {
      prepare: () => newTopic([1]),
      run: (frontEnd, topic) => frontEnd.replicate(topic, 2),
      expected: { replicas: 2 },
    },
    'a topic that is being reassigned is refused': {
      prepare: moving,
      run: (frontEnd, topic) => frontEnd.replicate(topic, 3),
      expected: /are being reassigned/,
    },
  })

  test('repeating a finished change keeps a standing throttle of the same rate, and says so', async () => {
    // The reassignments of other cases would make the command refuse.
    await ask('DELETE', '/moves')
    await until(async () => (await admin.listPartitionReassignments()).length === 0)
    for (const list of ['*', '0:1']) {
      const topic = await newTopic([1], { [listKey]: list })
      const before = await stateOf(topic)
      const { stderr } = await type('kafka-topics', `alter ${topic} -r 1 --throttle 1000`)
      assert.deepEqual(await stateOf(topic), before)
      assert.match(stderr, /the brokers keep their replication throttle/)
    }
  })

  test('a job warns that it leaves a rate behind that has replaced a standing one', async () => {
    const own = new OwnThrottle(cluster)
    await own.set([{ topic: await newTopic([1]), partition: 0, from: [1], to: [1, 2] }], 2_000)
    assert.match((await own.remove()).join(), /broker-1 keeps the changed throttle, .* of 1000 bytes/)
    await liftThrottle(cluster)
    await setRates(1_000)
  })

  test('no route that needs only the role read changes anything, not even when the reassignment ends', async () => {
    const topic = await moving()
    const routes = createApi({} as never).routes.filter(
      ({ handler }) => 'role' in handler && handler.role === 'read',
    )
    assert.ok(routes.length > 40)
    const kafkaZnodes = async () =>
      Object.entries(await servers.znodes()).filter(
        ([path]) => /^\/(config|admin)\//.test(path) && !path.startsWith('/config/changes'),
      )
    const before = await kafkaZnodes()
    for (const { method, path } of routes) {
      const filled = path
        .replace(/:(name|id|subject)/, path.startsWith('/brokers') ? '1' : topic)
        .replace(/:\w+/g, '0')
      const abort = new AbortController()
      await fetch(`${origin}/api${filled.replace(/\/$/, '')}?goal=size&path=/`, {
        method,
        signal: abort.signal,
      })
      abort.abort()
    }
    const running = await admin.listPartitionReassignments()
    await admin.alterPartitionReassignments(running.map(move => ({ ...move, replicas: null })))
    // Cancelling removes only a throttle that the dashboard has set.
    await ask('DELETE', '/moves')
    assert.deepEqual(await kafkaZnodes(), before)
  })
})

test('a min.insync.replicas above the replication factor that the same command asks for is refused', async () => {
  const topic = await newTopic([1])
  for (const factor of [1, 2])
    assert.match(
      (await refusalOf('kafka-topics', `alter ${topic} -r ${factor} min.insync.replicas=3`)) ?? 'no refusal',
      /needs 3 in-sync replicas/,
    )
})

test('--topic narrows the list of groups and their description, and an idle option gets a warning', async () => {
  const [topic, other] = [await withOffset(), await withOffset()]
  await admin.alterConsumerGroupOffsets(other, [{ topic, partition: 0, offset: 1 }])
  assert.equal((await type('kafka-consumer-groups', `list --topic ${other}`)).stdout, `${other}\n`)
  assert.doesNotMatch(
    (await type('kafka-consumer-groups', `describe ${other} --topic ${other}`)).stdout,
    new RegExp(`${topic} `),
  )
  assert.match(
    (await type('kafka-consumer-groups', `describe ${other} --members --topic ${other}`)).stderr,
    /--topic had no effect/,
  )
  assert.match(
    (await type('kafka-consumer-groups', `describe ${topic} --topic ${other}`)).stderr,
    /has no offsets in/,
  )
  for (const option of ['--members', '--to-earliest', '--execute'])
    assert.match((await type('kafka-consumer-groups', `list ${option}`)).stderr, /had no effect/)
  assert.match(
    (await type('kafka-console-consumer', `${topic} --key c-7`)).stderr,
    /--key does not select records/,
  )
})

test('a restarted dashboard removes the lists of an earlier throttle, but not those that were set by hand', async () => {
  const [ended, standing] = [await newTopic([1]), await newTopic([1], { [listKey]: '0:1' })]
  const running = await moving()
  const moves = [ended, running].map(topic => ({ topic, partition: 0, from: [1], to: [1, 2] }))
  await new OwnThrottle(cluster).set(moves, 1_000)
  await until(async () => (await stateOf(ended)).throttles.includes('0:2'))
  assert.ok((await liftThrottle(cluster)).includes(standing))
  await until(async () => (await stateOf(ended)).throttles.length === 0)
  assert.deepEqual((await stateOf(standing)).throttles, ['0:1'])
  assert.ok((await stateOf(running)).throttles.includes('*'))
  await until(async () => (await admin.listPartitionReassignments()).length === 0)
})

/** Runs Apache's tool with a plan for one partition, or for the only partition of a topic. */
function reassign(
  which: string | { topic: string; partition: number },
  replicas: number[],
  ...args: string[]
) {
  const partition = typeof which === 'string' ? { topic: which, partition: 0 } : which
  return runPlan([{ ...partition, replicas }], ...args)
}

async function runPlan(
  partitions: { topic: string; partition: number; replicas: number[] }[],
  ...args: string[]
) {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'vivarium-plan-'))
  const file = join(directory.path, 'plan.json')
  await writeFile(file, JSON.stringify({ version: 1, partitions }))
  return await type('kafka-reassign-partitions', `--reassignment-json-file ${file} ${args.join(' ')}`)
}

test('--verify removes the throttles of a plan only when all its parts have ended', async () => {
  const topic = `topic-${++topicCount}`
  await admin.createTopics([{ name: topic, replicas: [[1], [1]] }])
  await using producer = new Producer(cluster)
  for (let count = 0; count < 6; count++)
    await producer.send([{ topic, partition: 0, value: randomBytes(900_000) }])
  const plan = [0, 1].map(partition => ({ topic, partition, replicas: [1, 2] }))
  const moving = async () => (await admin.listPartitionReassignments()).length
  await runPlan(plan, '--execute', '--throttle', '1000')
  await until(async () => (await moving()) === 1)
  const { stdout } = await runPlan(plan, '--verify')
  assert.match(stdout, /-0 is still in progress\.\n.*-1 is completed\.\n$/)
  assert.ok((await stateOf(topic)).throttles.includes('1000'))

  await runPlan(plan, '--execute', '--additional', '--throttle', '1000000000')
  await until(async () => (await moving()) === 0)
  await runPlan(plan, '--verify')
  await until(async () => (await stateOf(topic)).throttles.length === 0)
})

test('a reassignment that cannot start leaves the throttles as they were', async t => {
  const topic = await newTopic([1], { [listKey]: '0:1' })
  const before = await stateOf(topic)
  t.mock.method(Admin.prototype, 'alterPartitionReassignments', () =>
    Promise.reject(new KafkaError('refused')),
  )
  const { exitCode, stderr } = await reassign(topic, [2], '--execute', '--throttle', '1000')
  assert.equal(exitCode, 1)
  assert.doesNotMatch(stderr, /Warning/)
  await until(async () => isDeepStrictEqual(await stateOf(topic), before))
})

for (const [name, frontEnd] of Object.entries(frontEnds))
  test(`a job keeps its throttle while a part of its plan still runs, in ${name}`, async t => {
    const topic = `topic-${++topicCount}`
    await admin.createTopics([{ name: topic, replicas: [[1], [1]] }])
    await using producer = new Producer(cluster)
    for (let count = 0; count < 6; count++)
      await producer.send([{ topic, partition: 0, value: randomBytes(900_000) }])
    const job = frontEnd.replicate(topic, 2, 1_000)
    await until(async () => (await admin.describeTopics([topic]))[0]!.partitions[1]!.isr.length === 2)
    const { mock: polls } = t.mock.method(Admin.prototype, 'listPartitionReassignments')
    await until(() => polls.callCount() >= 3)
    assert.ok((await stateOf(topic)).throttles.includes('1000'))

    // Apache's tool is asked only about the part that has ended.
    const { replicas } = (await admin.describeTopics([topic]))[0]!.partitions[1]!
    const { stdout } = await reassign({ topic, partition: 1 }, [...replicas], '--verify')
    assert.match(stdout, /is completed\.\n$/)

    await admin.alterConfigs(
      { type: 'topic', name: topic },
      { [listKey]: null, [listKey.replace('follower', 'leader')]: null },
    )
    assert.equal(await job, null)
    await until(async () => (await stateOf(topic)).throttles.length === 0)
  })

describe('with a dead broker', () => {
  const offline: string[] = []
  let degraded: string
  before(async () => {
    degraded = await newTopic([1, 3])
    for (let count = 0; count < 4; count++) offline.push(await newTopic([3]))
    await servers.broker(3).stop()
    await until(async () =>
      (await admin.describeTopics(offline)).every(({ partitions }) => partitions[0]!.leader < 0),
    )
    await until(async () => (await admin.describeCluster()).brokers.length === 2)
  })

  test('a throttled reassignment replaces the replica of the dead broker', async () => {
    const { exitCode, stderr } = await reassign(degraded, [1, 2], '--execute', '--throttle', '100000000')
    assert.equal(exitCode, 0, stderr)
    assert.match(stderr, /Broker 3 is down, and gets no throttle/)
    await until(
      async () => (await admin.describeTopics([degraded]))[0]!.partitions[0]!.replicas.join() === '1,2',
    )
    await reassign(degraded, [1, 2], '--verify')
    await until(async () => (await stateOf(degraded)).throttles.length === 0)
  })

  runCases({
    'more replicas than live brokers are refused': {
      prepare: () => newTopic([1]),
      run: (frontEnd, topic) => frontEnd.replicate(topic, 3),
      expected: /needs 3 brokers, but only 2/,
    },
    'reassigning a partition without a leader is refused': {
      prepare: async () => offline.pop()!,
      run: (frontEnd, topic) => frontEnd.replicate(topic, 2),
      expected: /has no leader/,
    },
    'emptying a partition without a leader is refused': {
      prepare: async () => offline.pop()!,
      run: (frontEnd, topic) => frontEnd.truncate(topic),
      expected: /has no leader/,
    },
  })
})
