import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { AlertRecord } from '@vivarium/monitor'
import { nodeClock } from '@vivarium/platform/node'
import { Incidents } from '../src/server/alerts/incidents.ts'
import { alertEvents } from '../src/server/history/events.ts'
import { stepsFor } from '../src/web/incident-advice.ts'

/** Times are seconds after the start of the first alert. */
const ms = (seconds: number) => 1_000_000_000 + seconds * 1_000
const seconds = (time: number) => (time - ms(0)) / 1_000

/** The records of an alert that begins, fires and ends at these times. */
function episode(
  rule: string,
  start: number,
  fired: number | null,
  end: number | null,
  more: object = {},
): AlertRecord[] {
  const common = {
    rule,
    fingerprint: rule,
    labels: {},
    annotations: { summary: '' },
    startsAt: ms(start),
    value: 1,
    endsAt: null,
  }
  const firedAt = fired === null ? null : ms(fired)
  return [
    { ...common, state: 'pending', ts: ms(start), firedAt: null, value: 9 },
    firedAt !== null && { ...common, state: 'firing', ts: firedAt, firedAt },
    end !== null && {
      ...common,
      state: fired === null ? 'inactive' : 'resolved',
      ts: ms(end),
      firedAt,
      endsAt: ms(end),
      value: null,
    },
  ].flatMap(one => (one ? ({ ...one, ...more } as AlertRecord) : []))
}

function pageOf(
  t: TestContext,
  records: AlertRecord[],
  {
    now = 10_000,
    isOpen = false,
    changes = [] as number[],
    logged = [] as number[],
    sample = {},
    servers = 3,
    isKafkaDown = false,
    recentBrokers = [] as object[],
    events = [] as { ts: number }[],
    id = `${records[0]?.rule}-${ms(0)}`,
  } = {},
) {
  t.mock.timers.reset()
  t.mock.timers.enable({ apis: ['Date'], now: ms(now) })
  const within =
    <T extends { ts: number }>(list: T[]) =>
    ({ from, to }: { from: number; to: number }) =>
      list.filter(({ ts }) => ts >= from && ts <= to)
  const entries = logged.map(at => ({
    ts: ms(at),
    server: 's',
    level: 'WARN',
    message: '',
    template: `${at}`,
  }))
  const history = {
    transitions: isKafkaDown ? () => new Promise(() => {}) : within(records),
    recentTransitions: [],
    events: within([...events, ...changes.map(at => ({ ts: ms(at), kind: 'restart' }))]),
    notableLogs: within(entries),
    recentBrokers,
  }
  const live = {
    snapshot: () => ({
      alerts: isOpen ? records : [],
      history: [],
      servers: Array(servers),
      brokers: isOpen ? { partitions: 40, ...sample } : null,
    }),
  }
  return new Incidents(nodeClock, history as never, live as never).describe(id)
}

test('a request for an unknown incident id fails with "not found"', async t => {
  for (const id of ['nothing', `other-${ms(0)}`])
    await assert.rejects(pageOf(t, [], { id }), { status: 404, message: /There is no incident/ })
})

test('BrokerDown is listed as the cause of UnderMinIsr only if the two alerts overlap, and not if it was only briefly pending', async t => {
  const causesOf = async (...others: AlertRecord[][]) =>
    (await pageOf(t, [episode('UnderMinIsr', 0, 10, 100), ...others].flat())).causes
      .map(({ rule }) => rule)
      .join()
  for (const [start, fired, end] of [
    [-3_000, -2_990, 10],
    [100, 101, 102],
    [10, null, 11],
    [50, null, 55],
    [-9, -5, null],
  ] as const)
    assert.equal(await causesOf(episode('BrokerDown', start, fired, end)), 'BrokerDown', `from ${start}`)
  for (const [start, fired, end] of [
    [-20, -15, 9],
    [101, 106, 200],
    [50, null, 54],
  ] as const)
    assert.equal(await causesOf(episode('BrokerDown', start, fired, end)), 'UnderMinIsr', `from ${start}`)
  const crashLoop = [0, 40].map(at => episode('BrokerDown', at, at + 5, at + 20))
  assert.equal(
    await causesOf(...crashLoop, episode('BrokerDown', 0, 5, 20, { fingerprint: 'other' })),
    'BrokerDown,BrokerDown',
  )
})

test('an incident’s time range starts before the first cause and extends past the end, or to now if still open', async t => {
  const timesOf = async (records: AlertRecord[], options = {}) => {
    const { range, isOpen, endsAt } = await pageOf(t, records, options)
    return [seconds(range.from), seconds(range.to), isOpen, endsAt && seconds(endsAt)]
  }
  const down = (end: number | null) => episode('BrokerDown', 0, 5, end)
  assert.deepEqual(await timesOf(down(100)), [-180, 160, false, 100])
  assert.deepEqual(await timesOf(down(100), { now: 110, isOpen: true }), [-180, 110, false, 100])
  assert.deepEqual(await timesOf(down(5_000)), [-180, 5_060, false, 5_000])
  assert.deepEqual(await timesOf(down(null)), [-180, 3_660, false, null])
  assert.deepEqual(await timesOf(down(null), { now: 9e6, isOpen: true }), [
    -180,
    30 * 86_400 - 180,
    true,
    null,
  ])
  assert.equal(
    (await timesOf([...down(100), ...episode('BrokerDown', -20, -15, 100, { fingerprint: 'other' })]))[0],
    -200,
  )
  assert.equal((await timesOf(episode('ConsumerStuck', 0, 5, 9, { labels: { group: 'g' } })))[0], -720)
})

test('if an alert fired with 2, 5 and then 3 offline partitions, its incident page shows 5', async t => {
  const records = [2, 5, 3].flatMap(value =>
    episode('OfflinePartitions', 0, 5, null).map(one => ({ ...one, value: one.value! * value })),
  )
  const { alert, impact } = await pageOf(t, records, { isOpen: true })
  assert.deepEqual([alert.state, alert.value], ['firing', 5])
  assert.match(impact!, /5 of 40/)
})

test('a past outage is shown with the peak number of affected partitions', async t => {
  const spreading = (rule: string) =>
    episode(rule, 0, 5, 30).map(one => (one.state === 'resolved' ? { ...one, peak: 40 } : one))
  assert.match((await pageOf(t, spreading('OfflinePartitions'))).impact!, /fail on 40 partitions/)
  for (const rule of ['QuorumAtRisk', 'UnderBudget'])
    assert.equal((await pageOf(t, spreading(rule))).alert.value, 1, rule)
})

test('a long timeline keeps the events closest to the incident’s start and end, and counts the omitted events', async t => {
  const range = (from: number, length: number) => Array.from({ length }, (_, i) => from + i)
  const changes = [500, ...range(960, 30), ...range(100, 30)]
  const { timeline, omitted } = await pageOf(t, episode('BrokerDown', 0, 5, 1_000), {
    changes,
    logged: [...range(0, 26), 600, 601],
  })
  assert.deepEqual(
    timeline.map(({ ts }) => seconds(ts)),
    [...range(0, 25), ...range(100, 30), ...range(960, 30)],
  )
  assert.equal(omitted, 3)
})

test('the incident page of a stuck consumer links to the blocking record', async t => {
  const recordOf = async (rule: string, summary: string) =>
    (await pageOf(t, episode(rule, 0, 5, 9, { annotations: { summary } }))).record
  const summary = 'billing is stuck at offset 42 of shop.orders-v2-11 with a lag of 70'
  assert.deepEqual(await recordOf('ConsumerStuck', summary), {
    topic: 'shop.orders-v2',
    partition: 11,
    offset: 42,
  })
  assert.equal(await recordOf('ConsumerLag', summary), null)
  assert.equal(await recordOf('ConsumerStuck', `${summary} is the name of a group`), null)
})

const brokerDown = (end: number | null) =>
  episode('BrokerDown', 0, 5, end, {
    labels: { broker: 'broker-1' },
    annotations: { summary: 'broker-1 is down (ECONNREFUSED)' },
  })

test('an outage that is over is stated in the past tense with its duration, although the broker is still down', async t => {
  const records = [...brokerDown(null), ...episode('OfflinePartitions', 0, null, 12)]
  const { present, worst } = await pageOf(t, records, {
    now: 57,
    isOpen: true,
    sample: { underReplicated: { count: 30 } },
  })
  assert.deepEqual(present, {
    text: 'Reads and writes continue, with a replica missing on 30 of 40 partitions',
    isOutage: false,
  })
  assert.deepEqual(worst, {
    text: 'Reads and writes failed on 9 of 40 partitions',
    isOutage: true,
    startsAt: ms(0),
    durationMs: 12_000,
  })
  assert.equal((await pageOf(t, brokerDown(60))).present, null)
})

test('the current impact comes from the newest sample, and stays visible if the outage outlasts the alert', async t => {
  const records = [...brokerDown(20), ...episode('OfflinePartitions', 0, 15, null, { value: 9 })]
  const { present } = await pageOf(t, records, { now: 30, isOpen: true, sample: { offline: { count: 2 } } })
  assert.deepEqual(present, { text: 'Reads and writes fail on 2 of 40 partitions', isOutage: true })
})

test('writes count as failing while a dead follower is still in the ISR', async t => {
  const { present } = await pageOf(t, brokerDown(null), {
    now: 6,
    isOpen: true,
    sample: { awaitingIsrShrink: 4 },
  })
  assert.equal(present?.text, 'Writes with acks=all time out on 4 of 40 partitions')
})

test('a lost quorum is listed as a cause along with the failed broker, but a normal election is not', async t => {
  for (const rule of ['ControllerQuorumLost', 'NoLeader']) {
    const causesWith = async (quorum: AlertRecord[]) =>
      (
        await pageOf(t, [...brokerDown(90), ...episode('OfflinePartitions', 0, 15, 90), ...quorum])
      ).causes.map(cause => cause.rule)
    assert.deepEqual(await causesWith(episode(rule, 2, 12, 80)), ['BrokerDown', rule])
    assert.deepEqual(await causesWith(episode(rule, 2, null, 8)), ['BrokerDown'])
  }
})

test('the key events of an incident exclude earlier restarts and unrelated alerts', async t => {
  const records = [
    ...brokerDown(60),
    ...episode('OfflinePartitions', 1, null, 12),
    ...episode('FsyncSlow', -9, -9, 30),
  ]
  const change = (at: number, kind: string, subject: string) => ({ ts: ms(at), kind, subject })
  const events = [
    ...alertEvents(records),
    change(-90, 'down', 'broker-1'),
    change(-80, 'restart', 'broker-1'),
    change(-1, 'down', 'broker-1'),
    change(3, 'election', 'server-2'),
    change(11, 'election', 'broker-2'),
    change(59, 'restart', 'broker-1'),
  ]
  const { timeline } = await pageOf(t, records, { events, logged: [-2, 2] })
  assert.deepEqual(
    timeline.filter(({ isKey }) => isKey).map(({ ts }) => seconds(ts)),
    [-1, 1, 5, 11, 12, 59, 60],
  )
})

test('a restart command is suggested only if it is configured, and no advice is given after the incident', async t => {
  const commandsOf = async (end: number | null, restartCommand: string | undefined) => {
    const incident = await pageOf(t, brokerDown(end), { isOpen: true })
    return stepsFor(incident, incident.failures, { restartCommand, mayAdminister: true }).map(
      step => step.command,
    )
  }
  assert.deepEqual(await commandsOf(null, 'restart {name}'), ['restart broker-1'])
  assert.deepEqual(await commandsOf(null, undefined), [undefined])
  assert.deepEqual(await commandsOf(60, 'restart {name}'), [])
})

test('if a server that is still down caused a leader change and later a loss of quorum, the leader change’s page shows the loss of quorum', async t => {
  const records = [
    ...episode('LeaderChanged', 0, 1, 20),
    ...episode('ServerDown', 0, 3, null),
    ...episode('NoLeader', 50, 60, null),
  ]
  assert.match(
    (await pageOf(t, records, { now: 70, isOpen: true })).present!.text,
    /^ZooKeeper has no quorum/,
  )
})

test('the failure of a standalone ZooKeeper server is an outage', async t => {
  const { present } = await pageOf(t, episode('ServerDown', 0, 3, null), { isOpen: true, servers: 1 })
  assert.equal(present?.isOutage, true)
})

test('a broker is not reported as killed if its log was already unreadable', async t => {
  const down = brokerDown(null).map(record => ({ ...record, labels: { broker: 's' } }))
  const kindWith = async (others: AlertRecord[]) =>
    (await pageOf(t, [...down, ...others], { isOpen: true, logged: [-170] })).failures[0]?.kind
  assert.equal(await kindWith([]), 'killed')
  assert.equal(await kindWith(episode('LogUnreadable', -160, -100, null, { labels: { log: 's' } })), 'exited')
})

const otherBrokerDown = (start: number, end: number | null) =>
  episode('BrokerDown', start, start + 5, end, { fingerprint: 'other', labels: { broker: 'broker-2' } })

test('the page of a resolved alert reports that the same failure is happening again', async t => {
  const recurrenceWith = async (later: AlertRecord[]) =>
    (
      await pageOf(t, [...brokerDown(20), ...later], {
        now: 60,
        isOpen: true,
        sample: { offline: { count: 2 } },
      })
    ).recurrence
  assert.deepEqual(await recurrenceWith(episode('BrokerDown', 58, null, null)), {
    id: `BrokerDown-${ms(58)}`,
    startsAt: ms(58),
    present: { text: 'Reads and writes fail on 2 of 40 partitions', isOutage: true },
  })
  assert.equal(await recurrenceWith(episode('BrokerDown', 30, 35, 50)), undefined)
  assert.equal(await recurrenceWith(otherBrokerDown(30, null)), undefined)
})

test('a broker that has failed twice during an incident is diagnosed by its ongoing failure', async t => {
  const records = [...brokerDown(null), ...otherBrokerDown(10, 30), ...otherBrokerDown(200, null)]
  const { causes } = await pageOf(t, records, { now: 300, isOpen: true })
  assert.deepEqual(
    causes.map(({ startsAt }) => seconds(startsAt)),
    [0, 200],
  )
})

test('separate outages within an incident are not presented as a single period', async t => {
  const outages = [0, 600].flatMap(start => episode('OfflinePartitions', start, null, start + 12))
  const { worst } = await pageOf(t, [...brokerDown(900), ...outages])
  assert.deepEqual([worst?.durationMs, worst?.periods], [24_000, 2])
})

test('a failure is not the cause of a warning that fired minutes before the failure', async t => {
  const causeWith = async (start: number) =>
    (await pageOf(t, [...episode('ErrorBurst', 0, 1, 900), ...otherBrokerDown(start, 800)])).causes[0]!.rule
  assert.deepEqual([await causeWith(3), await causeWith(300)], ['BrokerDown', 'ErrorBurst'])
})

test('a failed ZooKeeper server is blamed for stalled Kafka writes only if the ensemble has lost its quorum', async t => {
  const serverDown = [...episode('ServerDown', 0, 3, 90), ...episode('QuorumAtRisk', 0, 3, 90)]
  const stalled = [...episode('WritesStalled', 0, 5, 30), ...brokerDown(90)]
  const noLeader = episode('NoLeader', 0, 3, 90)
  const causesOf = async (records: AlertRecord[]) => (await pageOf(t, records)).causes.map(({ rule }) => rule)
  assert.deepEqual(await causesOf([...stalled, ...serverDown]), ['BrokerDown'])
  assert.deepEqual(await causesOf([...stalled, ...serverDown, ...noLeader]), ['ServerDown', 'BrokerDown'])
  assert.match((await pageOf(t, [...serverDown, ...stalled])).worst!.text, /^ZooKeeper still served/)
})

test('a past outage is compared with the number of partitions that the cluster had at that time', async t => {
  const records = episode('OfflinePartitions', 0, 5, 30, { value: 40 })
  const worstWith = async (recentBrokers: object[]) =>
    (await pageOf(t, records, { isOpen: true, recentBrokers })).worst?.text
  const today = { ts: ms(9_000), partitions: 40 }
  assert.equal(
    await worstWith([{ ts: ms(1), partitions: 900 }, today]),
    'Reads and writes failed on 40 of 900 partitions',
  )
  assert.equal(await worstWith([today]), 'Reads and writes failed on 40 partitions')
})

test('the page of an open incident shows its headline and its alert even if the alert history cannot be read', async t => {
  const options = { isOpen: true, isKafkaDown: true, sample: { offline: { count: 40 } } }
  const { present, timeline } = await pageOf(t, brokerDown(null), options)
  assert.match(present!.text, /^Kafka is down/)
  assert.deepEqual(
    timeline.map(({ kind, isKey }) => [kind, isKey]),
    [['alert', true]],
  )
})
