import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { examineBrokers, type PartitionFacts } from '../../src/commands/doctor/brokers.ts'
import { examineClocks, examineEnsemble } from '../../src/commands/doctor/ensemble.ts'
import type { Finding } from '../../src/commands/doctor/finding.ts'
import { unexamined } from '../../src/commands/doctor/finding.ts'
import { examineInternalTopics } from '../../src/commands/doctor/internal-topics.ts'
import { examineRemoteStorage } from '../../src/commands/doctor/remote-storage.ts'
import { activityBetween, type Sample } from '../../src/commands/top/activity.ts'
import { screen, short } from '../../src/commands/top/screen.ts'

// The judgements of `vivarium doctor` and the figures of `vivarium top`, computed from given facts.

const texts = (findings: readonly Finding[]) =>
  findings
    .filter(({ severity }) => severity !== 'ok')
    .map(({ severity, subject, text }) => `${severity}: ${subject}: ${text}`)

test('doctor distinguishes offline, blocked, late and fragile partitions', () => {
  const check = (partition: Partial<PartitionFacts>, expected: string[], moving: string[] = []) => {
    const facts = { name: 't-0', leader: 1, replicas: [1, 2, 3], isr: [1, 2, 3], minIsr: 2, ...partition }
    const brokers = [1, 2, 3].map(id => ({ id, address: `b${id}:9092`, error: null, clusterId: 'c' }))
    const other = { name: 'u-0', leader: 1, replicas: [1, 2, 3], isr: [1, 2, 3], minIsr: 1 }
    const cluster = {
      clusterId: 'c',
      controller: 1,
      brokers,
      partitions: [facts, other],
      moving: new Set(moving),
    }
    assert.deepEqual(texts(examineBrokers(cluster)), expected)
  }
  check({}, [])
  check({ leader: null, isr: [3] }, ['problem: 1 partition is offline: nobody can read or write t-0'])
  check({ isr: [1] }, [
    'problem: 1 partition rejects writes with acks=all: fewer replicas than min.insync.replicas are in sync: t-0',
  ])
  const late = 'warning: 1 partition is under-replicated: some of their replicas are down or lagging: t-0'
  check({ isr: [1, 2] }, [late])
  check({ isr: [1, 2] }, [], ['t-0'])
  const single = "warning: 1 partition has a single replica: they are lost if their broker's disk fails: t-0"
  check({ replicas: [1], isr: [1], minIsr: 1 }, [single])
  check({ replicas: [1], isr: [1], minIsr: 2 }, [single])
  check({ replicas: [1, 2], isr: [1], minIsr: 3 }, [
    'problem: 1 partition rejects writes with acks=all: fewer replicas than min.insync.replicas are in sync: t-0',
  ])
})

test('doctor says that all partitions have a leader only if none is offline', () => {
  const praiseWith = (leader: number | null) => {
    const partitions = [1, leader].map((leader, index) => ({
      name: `t-${index}`,
      leader,
      replicas: [1],
      isr: [1],
      minIsr: 1,
    }))
    const brokers = [{ id: 1, address: 'a:9092', error: null, clusterId: 'c' }]
    return examineBrokers({ clusterId: 'c', controller: 1, brokers, partitions, moving: new Set() })
      .filter(({ severity, subject }) => severity === 'ok' && subject === 'partitions')
      .map(({ text }) => text)
  }
  assert.deepEqual(praiseWith(1), ['all 2 have a leader and their replicas in sync'])
  assert.deepEqual(praiseWith(null), [])
})

test('doctor names the brokers that an offline partition waits for, or advises mounting a volume', () => {
  const fixWith = (isr: number[], replicas = [1, 2]) => {
    const partitions = [{ name: 't-0', leader: null, replicas, isr, minIsr: 1 }]
    const brokers = [{ id: 1, address: 'a:9092', error: null, clusterId: 'c' }]
    return examineBrokers({ clusterId: 'c', controller: 1, brokers, partitions, moving: new Set() }).find(
      ({ subject }) => subject.includes('offline'),
    )!.fix!
  }
  assert.match(fixWith([2]), /^start broker 2, which had all records\. Only .* --election-type unclean/)
  assert.match(fixWith([1]), /^start broker 2, .*; broker 1 is up, but waits for broker 2 if it has crashed/)
  assert.match(
    fixWith([1]),
    /mount its volume .* go on without them: .* --election-type unclean --all-topic-partitions/,
  )
  assert.match(fixWith([1], [1, 3, 2]), /gone for good, run vivarium drain 2 3 --reduce-replicas$/)
  assert.match(
    fixWith([1], [1]),
    /^broker 1 is up, but waits a few seconds .* if it has crashed\. Otherwise it lacks the log .* mount its volume/,
  )
})

test('doctor advises starting brokers only if some are down', () => {
  const fixWith = (running: number[], minIsr: number) => {
    const partitions = [{ name: 't-0', leader: 1, replicas: [1, 2], isr: [1], minIsr }]
    const brokers = running.map(id => ({ id, address: `b${id}:9092`, error: null, clusterId: 'c' }))
    return examineBrokers({ clusterId: 'c', controller: 1, brokers, partitions, moving: new Set() }).find(
      ({ subject }) => subject.startsWith('1 partition'),
    )!.fix!
  }
  for (const minIsr of [1, 2]) {
    assert.match(fixWith([1], minIsr), /^start the missing brokers/)
    assert.match(fixWith([1, 2], minIsr), /^wait for brokers that have just started/)
  }
})

test('doctor blames permissions only for a refusal', () => {
  const fixFor = (code: number) => unexamined('groups', new ServerError(code, 'ListGroups'), 'the groups').fix
  assert.equal(fixFor(errorCode.GROUP_AUTHORIZATION_FAILED), 'retry as a user who may read the groups')
  assert.equal(fixFor(errorCode.COORDINATOR_NOT_AVAILABLE), 'retry when all partitions are available')
})

test('doctor warns of brokers whose disk is nearly full', () => {
  const broker = (id: number, freeBytes: number) => {
    const directories = [{ path: '/data', totalBytes: 100 * 2 ** 30, freeBytes: freeBytes * 2 ** 30 }]
    return { id, address: `b${id}:9092`, error: null, clusterId: 'c', directories }
  }
  const brokers = [broker(1, 40), broker(2, 12), broker(3, 1)]
  const facts = { clusterId: 'c', controller: 1, brokers, partitions: [], moving: new Set<string>() }
  assert.deepEqual(texts(examineBrokers(facts)), [
    'warning: broker 2: /data: 12.0 GB (12 %) of the disk is free',
    'problem: broker 3: /data: 1.0 GB (1 %) of the disk is free',
  ])
})

test('doctor names the setting because of which consumer groups wait forever', () => {
  const brokers = [{ id: 1, address: 'b1:9092', error: null, clusterId: 'c' }]
  const partition = { name: '__consumer_offsets-0', leader: 1, replicas: [1], isr: [1], minIsr: 1 }
  const factors = new Map([
    ['offsets.topic.replication.factor', 3],
    ['transaction.state.log.replication.factor', 1],
  ])
  assert.deepEqual(texts(examineInternalTopics({ brokers, partitions: [] }, factors)), [
    'problem: __consumer_offsets: cannot be created, so consumer groups wait forever: offsets.topic.replication.factor=3, but only 1 broker exists',
  ])
  assert.deepEqual(examineInternalTopics({ brokers, partitions: [partition] }, factors), [])
})

test('doctor tells which records are on the disks, and which in remote storage', () => {
  const behind = { name: 't-0', start: 100, localStart: 5_100, remoteEnd: 5_999, end: 7_000 }
  const [finding] = examineRemoteStorage([behind, { ...behind, name: 't-1', remoteEnd: 6_999 }], null)
  assert.equal(
    finding!.text,
    '2 partitions use it. 10,000 records are only there; the newest 1,000 are not there yet, most of them in t-0',
  )
  const [charged] = examineRemoteStorage([behind], 1_234)
  assert.match(charged!.text, /in t-0\. Requests to it since the brokers were started: 1,234$/)
  assert.deepEqual(examineRemoteStorage([], null), [])
})

test('doctor names brokers that are down, unreachable or of another cluster', () => {
  const broker = (id: number, more: object = {}) => ({
    id,
    address: `b${id}:9092`,
    error: null,
    clusterId: 'c',
    ...more,
  })
  const partitions = [{ name: 't-0', leader: 1, replicas: [1, 4], isr: [1, 4], minIsr: 1 }]
  const brokers = [broker(1), broker(2, { error: 'ECONNREFUSED' }), broker(3, { clusterId: 'd' })]
  const facts = { clusterId: 'c', controller: null, brokers, partitions, moving: new Set<string>() }
  assert.deepEqual(texts(examineBrokers(facts)), [
    'problem: broker 2 (b2:9092): is registered, but is not responding: ECONNREFUSED',
    'problem: broker 3 (b3:9092): belongs to cluster d, the others to c',
    'problem: broker 4: holds replicas, but is not registered: it is down',
    'problem: controller: no broker is the controller, so no leaders are elected and no topics are created',
  ])
})

test('doctor reports a missing quorum, two leaders, and a quorum that cannot lose another server', () => {
  const check = (modes: (string | null)[], expected: RegExp[]) => {
    const servers = modes.map((mode, i) => ({
      address: `z${i + 1}`,
      mode: mode === 'down' ? null : mode,
      error: mode === 'down' ? 'no answer' : null,
      zxid: null,
      outstanding: 0,
    }))
    const found = texts(examineEnsemble(servers))
    assert.equal(found.length, expected.length, found.join('\n'))
    for (const [i, pattern] of expected.entries()) assert.match(found[i]!, pattern)
  }
  check(['leader', 'follower', 'follower'], [])
  check(['standalone'], [])
  check(['down', null, 'down'], [/z1: is not responding/, /z2: is not serving/, /z3: is not responding/])
  check(['leader', 'leader'], [/z1 and z2 each lead a separate ensemble/])
  check(
    ['leader', 'follower', 'down'],
    [/z3: is not responding/, /the loss of one more server stops the ensemble/],
  )
  check(['leader', 'follower', 'follower', 'follower', 'down'], [/z5: is not responding/])
})

test('doctor does not take a server that expects TLS for dead', () => {
  const server = {
    address: 'z1:2281',
    mode: null,
    zxid: null,
    outstanding: 0,
    error: 'closed',
    wantsTls: true,
  }
  assert.deepEqual(texts(examineEnsemble([server])), [
    'warning: ZooKeeper server z1:2281: is running, but reports its status only to TLS clients',
  ])
})

test('doctor compares the clocks of brokers with ZooKeeper’s', () => {
  const broker = (id: number, aheadMs: number) => ({ id, registeredMs: 100_000 + aheadMs, storedMs: 100_000 })
  assert.deepEqual(texts(examineClocks([broker(1, -200), broker(2, 0)])), [])
  const [found] = texts(examineClocks([broker(1, 0), broker(2, 61_000)]))
  assert.match(found!, /clock of broker 2: was 61 s ahead of ZooKeeper's/)
})

test('top does not show a lag of 0 for a partition that is offline or has no committed offset', () => {
  const partition = { topic: 't', leader: 1, replicas: 1, inSync: 1, start: 0 }
  const lineOf = (...ends: (number | null)[]) => {
    const sample: Sample = {
      ...{ atMs: 0, clusterId: 'c', controller: 1, brokers: [] },
      partitions: ends.map((end, number) => ({ ...partition, partition: number, end })),
      groups: [{ id: 'shop', committed: [{ topic: 't', partition: 0, offset: 5 }] }],
    }
    const lines = screen(activityBetween(sample, sample), '', { columns: 80, rows: 24 })
    return lines
      .find(line => line.includes('shop'))!
      .split(/ +/)
      .at(-2)
  }
  assert.deepEqual(
    [lineOf(null), lineOf(5, 900), lineOf(25, 900), lineOf(5, 0)],
    ['unknown', 'unknown', '>=20', '0'],
  )
})

test('top sorts topics by rate and groups by lag, and fits into any terminal', () => {
  const sample = (atMs: number, ends: Record<string, number>, read: number): Sample => ({
    atMs,
    clusterId: 'c',
    controller: 1,
    brokers: [{ id: 1, address: '127.0.0.1:9092' }],
    partitions: Object.entries(ends).map(([topic, end]) => ({
      topic,
      partition: 0,
      leader: 1,
      replicas: 1,
      inSync: 1,
      start: 0,
      end,
    })),
    groups: [
      { id: 'quick', committed: [{ topic: 'busy', partition: 0, offset: ends.busy! }] },
      { id: 'slow', committed: [{ topic: 'busy', partition: 0, offset: read }] },
    ],
  })
  const long = 'a-very-long-name-'.repeat(10)
  const activity = activityBetween(
    sample(0, { idle: 5, busy: 100, [long]: 0 }, 50),
    sample(2000, { idle: 5, busy: 300, [long]: 10 }, 60),
  )
  assert.deepEqual(
    activity.topics.map(({ name, rate }) => [name, rate]),
    [
      ['busy', 100],
      [long, 5],
      ['idle', 0],
    ],
  )
  assert.deepEqual(activity.groups, [
    { id: 'slow', topics: 1, lag: 240, rate: 5 },
    { id: 'quick', topics: 1, lag: 0, rate: 100 },
  ])
  for (const [columns, rows] of [
    [80, 24],
    [40, 12],
    [200, 60],
  ] as const) {
    const lines = screen(activity, '12:00:00', { columns, rows })
    assert.ok(lines.length <= rows && lines.every(line => line.length <= columns))
  }
  assert.deepEqual([0, 3.14, 950, 12_345, 4_560_000, 7.1e10].map(short), [
    '0',
    '3.1',
    '950',
    '12.3k',
    '4.56M',
    '71.0G',
  ])
})

test('doctor names the command that ends an outage of absent brokers, and the partitions that an upgrade would block', () => {
  const findingsWith = (minIsr: number, hasChosenMinIsr: boolean) =>
    examineBrokers({
      clusterId: 'c',
      controller: 1,
      brokers: [{ id: 1, address: 'k1:9092', error: null, clusterId: 'c' }],
      partitions: [{ name: 't-0', leader: 1, replicas: [3, 2, 1], isr: [1], minIsr, hasChosenMinIsr }],
      moving: new Set(),
    })
      .map(({ text, fix }) => `${text} ${fix}`)
      .join('\n')
  assert.match(findingsWith(2, false), /run vivarium drain 2 3 --reduce-replicas$/m)
  assert.match(
    findingsWith(1, false),
    /will reject writes with acks=all once all brokers run this release.*: t-0/,
  )
  assert.doesNotMatch(findingsWith(1, true), /reject|drain/)
})
