import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AlertRecord, LogRecord, MetricsRecord, ServerRole } from '../../src/records.ts'
import { RuleEngine } from '../../src/rules/engine.ts'
import { followBroker, noteLogEntry, presenceFrom } from '../../src/rules/presence.ts'
import { broker, healthyBrokers, type Scene, Story } from '../scenes.ts'

const servers = ['server-1', 'server-2', 'server-3']

/**
 * Plays an ensemble of Vivarium's servers second by second. `roles` of the three servers: L leader, F
 * follower, D down, K looking, l a leader that has answered `srvr` but not `mntr`. The monitor reads their
 * logs, so a server that stops without logging it has crashed.
 */
function play(
  seconds: string[],
  logs: Record<number, Partial<LogRecord>[]> = {},
  engine = new RuleEngine('c', servers),
): string[] {
  const letters: Record<string, ServerRole> = {
    L: 'leader',
    l: 'leader',
    F: 'follower',
    D: 'down',
    K: 'looking',
  }
  const said: AlertRecord[] = []
  const processes = servers.map(() => ({ startedAt: -10_000, lookings: 1, worstMs: 20 }))
  const log = (entry: Partial<LogRecord>) =>
    engine.observe({
      kind: 'log',
      record: { level: 'INFO', message: '', server: 'server-1', ...entry } as LogRecord,
      ageMs: 0,
    })
  for (const server of servers) log({ message: 'Started', server })
  for (const [second, roles] of seconds.entries()) {
    const ts = 1_000_000 + second * 1000
    engine.advance({ nowMs: ts, wallMs: ts })
    for (const entry of logs[second] ?? []) log(entry)
    const before = seconds[second - 1] ?? roles
    for (const [index, server] of servers.entries()) {
      if (before[index] === 'D') processes[index] = { startedAt: second, lookings: 1, worstMs: 9_000 }
      // All servers are in an election, and some requests wait for it.
      else if (before.indexOf('L') !== roles.indexOf('L')) {
        processes[index]!.lookings++
        processes[index]!.worstMs += 5_000
      }
      const { startedAt, lookings, worstMs } = processes[index]!
      const numbers = { looking_count: lookings, max_latency: worstMs, uptime: (second - startedAt) * 1000 }
      const record: MetricsRecord = {
        ts: ts + index,
        server,
        cluster: 'c',
        role: letters[roles[index]!]!,
        values: 'LF'.includes(roles[index]!) ? { event_loop_heap_used: 1, ...numbers } : {},
        scrapeMs: 1,
      }
      engine.observe({ kind: 'server', record })
    }
    said.push(...engine.evaluate()!)
  }
  return said
    .filter(({ state, rule }) => rule !== 'NoData' && (state === 'firing' || state === 'resolved'))
    .map(alert => `${Math.floor((alert.ts - 1_000_000) / 1000)} ${alert.rule} ${alert.state}`)
}

const times = (count: number, roles: string) => Array.from({ length: count }, () => roles)

test('a healthy ensemble raises no alert', () => {
  assert.deepEqual(play(times(100, 'FLF')), [])
})

test('a crash of the leader raises three alerts (new leader, server down, quorum at risk), and its return resolves them', () => {
  const story = [...times(5, 'FLF'), 'FDF', 'LDF', ...times(5, 'LDF'), ...times(8, 'LFF')]
  assert.deepEqual(play(story), [
    '7 LeaderChanged firing',
    '8 ServerDown firing',
    '8 QuorumAtRisk firing',
    '12 ServerDown resolved',
    '12 QuorumAtRisk resolved',
    '17 LeaderChanged resolved',
  ])
})

test('a crash is detected just as soon if the last sample of the server had no metrics', () => {
  const after = [...times(7, 'LDF'), ...times(8, 'LFF')]
  const usual = play([...times(5, 'FLF'), 'FLF', ...after])
  assert.equal(usual.length, 6)
  assert.deepEqual(play([...times(5, 'FLF'), 'FlF', ...after]), usual, 'while it answered')
  assert.ok(
    play([...times(5, 'FLF'), 'FKF', ...after]).includes('9 ServerDown firing'),
    'while it looked for a leader',
  )
})

test('the first election of an ensemble that starts with the monitor raises no alert, unless it does not end', () => {
  assert.deepEqual(play([...times(8, 'KKK'), ...times(20, 'FLF')]), [])
  assert.deepEqual(play(times(40, 'KKK')), ['10 NoLeader firing', '34 QuorumAtRisk firing'])
})

test('a restart that takes a second raises no alert', () => {
  assert.deepEqual(play([...times(5, 'FLF'), 'DLF', ...times(5, 'FLF')]), [])
})

const stops = (server: string) => ({ server, message: 'Stopping: SIGTERM' })

test('a leader that crashes soon after a graceful restart raises an alert', () => {
  const story = new Story()
  const looks = (uptime: number) => ({ metrics: { all: { values: { uptime, event_loop_heap_used: 1 } } } })
  story.play(60, { ...looks(900_000), logs: [{ message: 'Started' }] })
  story.play(1, { ...looks(900_000), logs: [{ message: 'Stopping: SIGTERM' }] })
  story.play(10, looks(500))
  story.play(4, { metrics: { 'server-1': { role: 'leader' }, 'server-2': down } })
  assert.ok(story.firing().includes('LeaderChanged'), story.firing().join())
})

test('a restart that a probe sees only as an election does not excuse a later crash', () => {
  const story = new Story()
  const looks = (uptime: number) => ({ metrics: { all: { values: { uptime, event_loop_heap_used: 1 } } } })
  story.play(60, { ...looks(900_000), logs: [{ server: 'server-1', message: 'Started' }] })
  story.play(1, { metrics: { 'server-1': { role: 'looking' } }, logs: [stops('server-1')] })
  story.play(1, { metrics: { 'server-1': { values: { uptime: 1_020, event_loop_heap_used: 1 } } } })
  story.play(5, { metrics: { 'server-1': down } })
  assert.ok(story.firing().includes('ServerDown'), story.firing().join())
})

test('a graceful restart of a server raises no alert, even if it is the leader', () => {
  const update = [
    ...times(5, 'FLF'),
    ...times(20, 'DLF'),
    ...times(10, 'FLF'),
    ...times(2, 'FDF'),
    ...times(18, 'LDF'),
    ...times(1_000, 'LFF'),
  ]
  assert.deepEqual(play(update, { 4: [stops('server-1')], 34: [stops('server-2')] }), [])
})

test('a server that does not return from its restart is down', () => {
  const story = [...times(5, 'FLF'), ...times(40, 'DLF')]
  assert.deepEqual(play(story, { 4: [stops('server-1')] }), [
    '38 ServerDown firing',
    '38 QuorumAtRisk firing',
  ])
})

test('an ensemble without a leader is reported after ten seconds', () => {
  assert.deepEqual(play([...times(3, 'FLF'), ...times(13, 'KDK')]), [
    '6 ServerDown firing',
    '6 QuorumAtRisk firing',
    '13 NoLeader firing',
  ])
})

test('slow disks, lost sessions and errors are found in the logs, and resolved after a minute without them', () => {
  const logs = {
    2: [{ message: 'fsync-ing the write ahead log in SyncThread took 1500ms which …' }],
    5: Array.from({ length: 3 }, () => ({ message: 'Expiring session 0x1, timeout of 4000ms exceeded' })),
    6: Array.from({ length: 5 }, () => ({ level: 'ERROR', message: 'boom', server: 'server-2' })),
  }
  assert.deepEqual(play(times(70, 'FLF'), logs), [
    '2 FsyncSlow firing',
    '6 ErrorBurst firing',
    '9 SessionExpiryBurst firing',
    '62 FsyncSlow resolved',
    '65 SessionExpiryBurst resolved',
    '66 ErrorBurst resolved',
  ])
})

test('a leader change is reported once, and not again when a follower fails later', () => {
  const story = [
    ...times(5, 'FLF'),
    ...times(5, 'LDF'),
    ...times(10, 'LFF'),
    ...times(10, 'LFD'),
    ...times(10, 'LFF'),
  ]
  assert.deepEqual(
    play(story).filter(line => line.includes('LeaderChanged')),
    ['6 LeaderChanged firing', '15 LeaderChanged resolved'],
  )
})

const down = { role: 'down', values: {}, error: 'refused' } as const

test('the same samples give the same transitions, even if the engine is saved and restored in between', () => {
  const ids = (isRestored: boolean) => {
    const before = new Story()
    before.play(5)
    before.play(40, { metrics: { 'server-3': down } })
    const after = isRestored ? new Story(JSON.parse(JSON.stringify(before.engine.state))) : before
    after.play(10)
    return [...new Set([...before.alerts, ...after.alerts].map(({ id }) => id))]
  }
  assert.equal(ids(false).length, 6)
  assert.deepEqual(ids(true), ids(false))
})

test('a restarted monitor keeps an alert until it has collected its data again, and then ends it', () => {
  const scene = { brokers: { underMinIsr: { count: 1, names: ['orders-0'] } } }
  const before = new Story()
  before.play(20, scene)
  const restarted = () => new Story(JSON.parse(JSON.stringify(before.engine.state)))
  const [lasting, over] = [restarted(), restarted()]
  lasting.play(20)
  lasting.play(60, scene)
  assert.deepEqual(lasting.alerts, [])
  over.play(35)
  assert.deepEqual(
    over.alerts.map(({ rule, state }) => `${rule} ${state}`),
    ['UnderMinIsr resolved'],
  )
})

test('after a pause of the monitor, only a source that stays silent is reported', () => {
  const story = new Story()
  story.play(60)
  story.pause(600)
  story.play(25, { silent: ['server-3'] })
  assert.deepEqual(story.alerts, [])
  story.play(10, { silent: ['server-3'] })
  assert.deepEqual(story.firing(), ['NoData'])
})

test('a server that waits for a leader is not reported as down when the quorum is lost', () => {
  const story = new Story()
  story.play(40, { metrics: { 'server-1': down, 'server-2': { role: 'looking' }, 'server-3': down } })
  const alert = story.engine.firing.find(({ rule }) => rule === 'QuorumAtRisk')
  assert.equal(alert?.annotations.summary, '0 of 3 servers serve and 2 are needed: the quorum is lost')
})

test('no timestamp in a sample affects the time of the rules', () => {
  for (const hours of [5, -1]) {
    const story = new Story()
    const ts = story.engine.state.view.nowMs + hours * 3_600_000
    story.play(5, { logs: [{ ts, message: 'fsync-ing the write ahead log took 2345ms' }] })
    story.play(40, { metrics: { all: { ts }, 'server-3': down } })
    assert.deepEqual(story.firing().sort(), ['FsyncSlow', 'QuorumAtRisk', 'ServerDown'])
  }
})

const without = (...ids: number[]): Scene => ({
  brokers: {
    brokers: [0, 1, 2].map(id => ({ ...broker(id), ...(ids.includes(id) && { isUp: false, leads: 0 }) })),
  },
})
const logs = (message: string, ...ids: number[]): Scene => ({
  logs: ids.map(id => ({ server: `broker-${id}`, message })),
})
const shuttingDown = '[KafkaServer id=1] shutting down'

test('a broker that crashes right after a graceful restart is down, whether or not its log is read', () => {
  for (const [isLogged, downSeconds] of [
    [true, 10],
    [true, 0],
    [false, 10],
  ] as const) {
    const story = new Story()
    story.play(5)
    story.play(1, isLogged ? logs(shuttingDown, 2) : {})
    story.play(downSeconds, without(2))
    const leadsNothing = { brokers: { brokers: [broker(0), broker(1), { ...broker(2), leads: 0 }] } }
    story.play(5, { ...leadsNothing, ...(isLogged && logs('[KafkaServer id=2] started', 2)) })
    assert.deepEqual(story.alerts, [])
    story.play(7, without(2))
    assert.deepEqual(story.firing(), ['BrokerDown'])
  }
})

test('a restarting broker gets a grace period of one minute, unless a second broker is down at the same time', () => {
  for (const [ids, firing] of [
    [[2], []],
    [
      [1, 2],
      ['BrokerDown', 'BrokerDown'],
    ],
  ] as const) {
    const story = new Story()
    story.play(5)
    story.play(1, logs(shuttingDown, ...ids))
    story.play(20, without(...ids))
    assert.deepEqual(story.firing(), firing)
  }
})

test('WritesFail names the topics', () => {
  const story = new Story()
  const brokers = [broker(0), broker(1), { ...broker(2), failingTopics: ['orders'] }]
  story.play(120, { brokers: { brokers }, brokerRising: { writes: 100, failedWrites: 50 } })
  assert.match(story.engine.firing[0]!.annotations.summary, /^broker-2 rejects 50 % .*, to orders$/)
})

test('a pending alert does not age while the monitor is not running', () => {
  const story = new Story()
  const noLeader: Scene = { metrics: { all: { role: 'looking' } } }
  story.play(60)
  story.play(2, noLeader)
  const { view, open } = story.engine.state
  const ages = () =>
    Object.values(open)
      .filter(({ state }) => state === 'pending')
      .map(({ sinceMs }) => view.nowMs - sinceMs!)
  const before = ages()
  assert.ok(before.length > 0)
  story.engine.wake({ nowMs: view.nowMs + 600_000, wallMs: view.wallMs + 600_000 })
  assert.deepEqual(ages(), before)
  assert.equal(story.engine.evaluate(), null, 'the rules wait for new samples')
})

test('a logged shutdown excuses one downtime, even if the log does not show the next start', () => {
  const presence = presenceFrom()
  const isRestartAfter = (isUp: boolean, ts: number) => {
    followBroker(presence, { ...broker(2), isUp }, healthyBrokers(ts), false)
    return presence.away['broker-2']?.isRestart
  }
  noteLogEntry(presence, { server: 'broker-2', message: shuttingDown } as LogRecord, 0)
  assert.deepEqual(
    [isRestartAfter(false, 1), isRestartAfter(true, 2), isRestartAfter(false, 3)],
    [true, undefined, false],
  )
})
