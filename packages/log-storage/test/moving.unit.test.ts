import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '@vivarium/kafka-protocol'
import { silentLog } from '@vivarium/platform'
import { type LogDirectory, LogManager, type LogManagerSettings, type TopicLogConfig } from '../src/index.ts'
import { batch, SimulatedDirectory, smallLog, valuesFrom } from './simulated-directory.ts'

const never = Number.MAX_SAFE_INTEGER
const settings: LogManagerSettings = {
  initialTaskDelayMs: never,
  retentionCheckMs: never,
  recoveryPointCheckpointMs: never,
  startOffsetCheckpointMs: never,
  highWatermarkCheckpointMs: never,
  producerExpirationMs: never,
  producerExpirationCheckMs: never,
  moveBytesPerSecond: 1e9,
  movesAtOnce: null,
  cleaner: {
    isEnabled: false,
    threads: 1,
    backoffMs: never,
    mapBytes: 1000,
    mapLoadFactor: 0.9,
    bufferBytes: 4096,
    bytesPerSecond: 1e9,
  },
}

/** Opens a broker's logs in two directories of a simulated machine. */
function openTwo(
  machine: SimulatedDirectory,
  offline: LogDirectory[] = [],
  own: Partial<LogManagerSettings> = {},
  config: Partial<TopicLogConfig> = {},
): Promise<LogManager> {
  const { disk, clock } = machine.machine.start()
  return machine.run(
    LogManager.open(
      { disk, clock, log: silentLog },
      {
        paths: ['/a', '/b'],
        failed: new Map(),
        brokerId: 1,
        clusterId: 'c',
        settings: { ...settings, ...own },
        configOf: () => ({ ...smallLog, syncsEachWrite: true, ...config }),
        onOffline: directory => offline.push(directory),
      },
    ),
  )
}

const expected = (count: number) => Array.from({ length: count }, (_, i) => `${i}:value-${i}`)

test('a log moves to another directory while it is written and read', async () => {
  const machine = new SimulatedDirectory(1)
  let logs = await openTwo(machine)
  const log = await machine.run(logs.create('t', 0, { isNew: true }))
  const [from, to] = logs.directories as [LogDirectory, LogDirectory]
  assert.equal(from.get('t', 0), log)
  let count = 0
  const append = () => log.appendAsLeader(batch([`value-${count++}`]), 3, 'client')
  for (let i = 0; i < 50; i++) append()
  await machine.run(log.deleteRecordsBefore(20))
  const moved = logs.move(log, to)
  while (logs.moves.size > 0 || count < 60) {
    try {
      append()
    } catch {
      count--
    }
    await machine.world.pass(1)
  }
  await machine.run(moved)
  assert.deepEqual([from.get('t', 0), to.get('t', 0)], [null, log])
  for (let i = 0; i < 10; i++) append()
  await machine.run(log.written())
  const names = [...machine.machine.disk.image().keys()]
  assert.ok(!names.some(name => name.startsWith('/a/t-0')))
  machine.machine.losePower()
  logs = await openTwo(machine)
  const again = logs.get('t', 0)!
  assert.equal(again.folder, '/b/t-0')
  assert.equal(again.logStartOffset, 20)
  assert.equal(again.leaderEpochs.latest, 3)
  assert.deepEqual(await machine.run(valuesFrom(again, 20)), expected(count).slice(20))
})

/** Creates the log t-`partition` in /a with `count` records. */
async function filled(machine: SimulatedDirectory, logs: LogManager, count: number, partition = 0) {
  logs.prefer('t', partition, '/a')
  const log = await machine.run(logs.create('t', partition, { isNew: true }))
  for (let i = 0; i < count; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
  await machine.run(log.written())
  return log
}

const idleLogs = {
  'that never had a record': { count: 0, deletes: false, config: {} },
  'whose records have all expired': { count: 30, deletes: true, config: { retentionMs: 1 } },
  'with a preallocated segment': { count: 30, deletes: false, config: { isPreallocated: true } },
}

for (const [kind, { count, deletes, config }] of Object.entries(idleLogs))
  test(`an idle log ${kind} moves there and back, also on Windows`, async () => {
    const machine = new SimulatedDirectory(1)
    machine.machine.disk.followWindows()
    const offline: LogDirectory[] = []
    const logs = await openTwo(machine, offline, {}, config)
    const log = await filled(machine, logs, count)
    log.highWatermark = count
    log.retain()
    for (const to of logs.directories.toReversed()) {
      await machine.run(logs.move(log, to))
      assert.deepEqual([to.get('t', 0), offline], [log, []])
    }
    log.appendAsLeader(batch([`value-${count}`]), 0, 'client')
    await machine.run(log.written())
    machine.machine.losePower()
    const again = (await openTwo(machine, offline, {}, config)).get('t', 0)!
    assert.deepEqual(await machine.run(valuesFrom(again, 0)), expected(count + 1).slice(deletes ? count : 0))
  })

test('a log stays in use where it is if the other disk fails during its move', async () => {
  for (let afterMs = 0; afterMs < 100; afterMs += 3) {
    const machine = new SimulatedDirectory(1)
    const offline: LogDirectory[] = []
    const logs = await openTwo(machine, offline)
    const log = await filled(machine, logs, 30)
    const moved = Promise.allSettled([logs.move(log, logs.directories[1]!)])
    await machine.world.pass(afterMs)
    machine.machine.disk.faults.brokenFolder = '/b'
    await machine.run(moved)
    if (log.folder === '/b/t-0') break
    log.appendAsLeader(batch(['value-30']), 0, 'client')
    await machine.run(log.written())
    assert.deepEqual(logs.directories[0]!.failure, null, `after ${afterMs} ms`)
    assert.deepEqual(await machine.run(valuesFrom(log, 0)), expected(31))
  }
})

test('a request for the directory in which a log is cancels its move', async () => {
  const machine = new SimulatedDirectory(1)
  const logs = await openTwo(machine, [], { moveBytesPerSecond: 1_000 })
  const log = await filled(machine, logs, 40)
  const [a, b] = logs.directories as [LogDirectory, LogDirectory]
  const moves = [logs.move(log, b), logs.move(log, b)]
  await machine.world.pass(500)
  await machine.run(Promise.all([...moves, logs.move(log, a)]))
  const copies = [...machine.machine.disk.image().keys()].filter(name => name.startsWith('/b/t-0'))
  assert.deepEqual([log.folder, copies], ['/a/t-0', []])
})

test('a cancelled move waits neither for the throttle nor for its turn, and delays no later move', async () => {
  const machine = new SimulatedDirectory(1)
  const logs = await openTwo(machine, [], { movesAtOnce: 1, moveBytesPerSecond: 1 })
  const [a, b] = logs.directories as [LogDirectory, LogDirectory]
  const throttled = await filled(machine, logs, 40)
  logs.prefer('t', 1, '/a')
  const queued = await machine.run(logs.create('t', 1, { isNew: true }))
  for (const log of [throttled, queued]) {
    void logs.move(log, b)
    await machine.world.pass(1_000)
  }
  for (const log of [queued, throttled]) {
    assert.ok(logs.moves.has(log))
    void logs.move(log, a)
    await machine.world.pass(1_000)
    assert.ok(!logs.moves.has(log))
  }
  void logs.move(queued, b)
  await machine.world.pass(60_000)
  assert.deepEqual([throttled.folder, queued.folder], ['/a/t-0', '/b/t-1'])
})

test('a log can be moved and deleted while it is compacted', async () => {
  for (let afterMs = 0; afterMs < 300; afterMs += 13) {
    const machine = new SimulatedDirectory(1)
    const offline: LogDirectory[] = []
    const own = { cleaner: { ...settings.cleaner, isEnabled: true, backoffMs: 1 } }
    const logs = await openTwo(machine, offline, own, {
      cleanupPolicy: ['compact'],
      minCleanableDirtyRatio: 0,
    })
    const [moved, deleted] = [await filled(machine, logs, 0), await filled(machine, logs, 0, 1)]
    for (const log of [moved, deleted]) {
      for (let i = 0; i < 60; i++) {
        const records = [{ key: Buffer.from(`${i % 50}`), value: Buffer.from(`value-${i}`), timestampMs: 1 }]
        log.appendAsLeader(buildBatch({ records }), 0, 'client')
      }
      await machine.run(log.flush())
      log.highWatermark = 60
    }
    logs.start()
    await machine.world.pass(afterMs)
    await machine.run(
      Promise.all([logs.move(moved, logs.directories[1]!), logs.delete('t', 1, '0'.repeat(32))]),
    )
    await machine.world.pass(500)
    assert.deepEqual(
      [offline, [...logs.logs()], moved.isUncleanable],
      [[], [moved], false],
      `after ${afterMs} ms`,
    )
    assert.deepEqual(await machine.run(valuesFrom(moved, 10)), expected(60).slice(10))
  }
})

test('a log whose directory is gone goes offline alone, and is not created again beside it', async () => {
  const machine = new SimulatedDirectory(1)
  const offline: LogDirectory[] = []
  const logs = await openTwo(machine, offline)
  const [gone, other] = [await filled(machine, logs, 0), await filled(machine, logs, 0, 1)]
  machine.machine.disk.replace('/a/t-0')
  gone.appendAsLeader(batch(['a']), 0, 'client')
  await assert.rejects(machine.run(gone.written()), /ENOENT/)
  await machine.world.pass(1_000)
  other.appendAsLeader(batch(['b']), 0, 'client')
  await machine.run(other.written())
  assert.deepEqual([offline, [...logs.logs()], logs.directories[0]!.damaged], [[], [other], ['t-0']])
  await assert.rejects(machine.run(logs.create('t', 0, { isNew: false })), /a\/t-0: its log is corrupt/)
  await machine.run(logs.delete('t', 0, '0'.repeat(32)))
  await machine.run(logs.create('t', 0, { isNew: true }))
})

test('a directory that is gone goes offline when one of its logs notices', async () => {
  const machine = new SimulatedDirectory(1)
  const offline: LogDirectory[] = []
  const logs = await openTwo(machine, offline)
  const log = await filled(machine, logs, 0)
  machine.machine.disk.replace('/a')
  log.appendAsLeader(batch(['a']), 0, 'client')
  await machine.world.pass(1_000)
  assert.deepEqual(offline, [logs.directories[0]])
})

test('a limited number of logs move at the same time, and share the allowed rate', async () => {
  const machine = new SimulatedDirectory(1)
  const [movesAtOnce, moveBytesPerSecond] = [2, 1_000]
  const logs = await openTwo(machine, [], { movesAtOnce, moveBytesPerSecond })
  const moving = []
  for (const partition of [0, 1, 2, 3]) {
    logs.prefer('t', partition, '/a')
    const log = await machine.run(logs.create('t', partition, { isNew: true }))
    for (let i = 0; i < 40; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
    await machine.run(log.written())
    moving.push(log)
  }
  const startMs = machine.world.nowMs
  const moves = moving.map(log => logs.move(log, logs.directories[1]!))
  const seen = new Set<number>()
  do {
    await machine.world.pass(10)
    seen.add([...logs.moves.values()].filter(({ copy }) => copy.copiedBytes > 0).length)
  } while (logs.moves.size > 0)
  await machine.run(Promise.all(moves))
  assert.deepEqual([...seen].sort(), [0, 1, 2])
  const bytes = moving.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  assert.ok(machine.world.nowMs - startMs > (bytes / moveBytesPerSecond) * 900)
})

test('a log that is deleted while it waits for its move stays deleted', async () => {
  const machine = new SimulatedDirectory(1)
  const logs = await openTwo(machine, [], { movesAtOnce: 1, moveBytesPerSecond: 1_000 })
  const moves = []
  for (const partition of [0, 1]) {
    logs.prefer('t', partition, '/a')
    const log = await machine.run(logs.create('t', partition, { isNew: true }))
    for (let i = 0; i < 40; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
    await machine.run(log.written())
    moves.push(logs.move(log, logs.directories[1]!))
  }
  while (logs.moves.size < 2) await machine.world.pass(1)
  await machine.run(logs.delete('t', 1, '0'.repeat(32)))
  await machine.run(Promise.allSettled(moves))
  const names = [...machine.machine.disk.image().keys()].filter(name => name.includes('t-1'))
  assert.deepEqual([logs.get('t', 1), names], [null, []])
  assert.equal(logs.get('t', 0)?.folder, '/b/t-0')
})

test('a crash during a move leaves one log with every record', async () => {
  const places = new Set<string>()
  for (let seed = 0; seed < 60; seed++) {
    const machine = new SimulatedDirectory(seed)
    const logs = await openTwo(machine)
    const log = await machine.run(logs.create('t', 0, { isNew: true }))
    for (let i = 0; i < 40; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
    await machine.run(log.written())
    void logs.move(log, logs.directories[1]!).catch(() => {})
    await machine.world.pass(seed * 3)
    machine.machine.losePower()
    const again = await openTwo(machine)
    const found = [...again.logs()]
    assert.equal(found.length, 1, `seed ${seed}`)
    places.add(found[0]!.folder)
    assert.deepEqual(await machine.run(valuesFrom(found[0]!, 0)), expected(40), `seed ${seed}`)
  }
  assert.deepEqual([...places].sort(), ['/a/t-0', '/b/t-0'])
})

for (const { how, stop } of [
  { how: 'a crash', stop: async () => {} },
  { how: 'a clean stop', stop: (logs: LogManager) => logs.stop() },
]) {
  test(`a move that ${how} has interrupted continues after the next startup`, async () => {
    const machine = new SimulatedDirectory(1)
    const logs = await openTwo(machine)
    const log = await machine.run(logs.create('t', 0, { isNew: true }))
    for (let i = 0; i < 40; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
    await machine.run(log.written())
    void logs.move(log, logs.directories[1]!).catch(() => {})
    while (logs.moves.size === 0) await machine.world.pass(1)
    await machine.run(stop(logs))
    machine.machine.kill()
    const again = await openTwo(machine)
    assert.equal(again.get('t', 0)!.folder, '/a/t-0')
    again.start()
    await machine.world.until('it is moved', 10_000, () => again.get('t', 0)?.folder === '/b/t-0')
    assert.deepEqual(await machine.run(valuesFrom(again.get('t', 0)!, 0)), expected(40))
  })
}

test('if one directory fails, only its own logs are offline', async () => {
  const machine = new SimulatedDirectory(1)
  const offline: LogDirectory[] = []
  const logs = await openTwo(machine, offline)
  const first = await machine.run(logs.create('t', 0, { isNew: true }))
  const second = await machine.run(logs.create('t', 1, { isNew: true }))
  machine.machine.disk.faults.errorRate = 1
  first.appendAsLeader(batch(['a']), 0, 'client')
  await assert.rejects(machine.run(first.written()), /EIO/)
  machine.machine.disk.faults.errorRate = 0
  assert.deepEqual(
    offline.map(({ path }) => path),
    ['/a'],
  )
  second.appendAsLeader(batch(['b']), 0, 'client')
  await machine.run(second.written())
  assert.equal(logs.get('t', 0), null)
  await assert.rejects(machine.run(logs.create('t', 0, { isNew: false })), /\/a: .*Fix: replace the disk/)
  assert.equal((await machine.run(logs.create('t', 2, { isNew: true }))).folder, '/b/t-2')
})

test('deleted records stay deleted if the broker is killed just after their log has moved', async () => {
  const machine = new SimulatedDirectory(1)
  const logs = await openTwo(machine)
  const log = await machine.run(logs.create('t', 0, { isNew: true }))
  for (let i = 0; i < 10; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
  await machine.run(log.written())
  await machine.run(log.deleteRecordsBefore(9))
  void logs.move(log, logs.directories[1]!)
  const isGone = () => ![...machine.machine.disk.image().keys()].some(path => path.startsWith('/a/t-0/'))
  await machine.world.until('the log has left its directory', 60_000, isGone)
  machine.machine.kill()
  const again = (await openTwo(machine)).get('t', 0)!
  assert.deepEqual([again.folder, again.logStartOffset, again.logEndOffset], ['/b/t-0', 9, 10])
})

test('nothing is written after a stop, even if a periodic task was running', async () => {
  const machine = new SimulatedDirectory(1)
  const logs = await openTwo(machine, [], { initialTaskDelayMs: 10, highWatermarkCheckpointMs: 10 })
  const log = await machine.run(logs.create('t', 0, { isNew: true }))
  for (let i = 0; i < 3; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
  await machine.run(log.written())
  logs.start()
  log.highWatermark = 1
  await machine.world.pass(10)
  await machine.run(logs.stop())
  log.highWatermark = 2
  await machine.world.pass(1_000)
  const again = await openTwo(machine)
  assert.equal(again.get('t', 0)!.highWatermark, 1)
})

test('a configuration that changes while logs are opened or created reaches them', async () => {
  const machine = new SimulatedDirectory(1)
  const config = { retentionMs: 1_000 }
  const first = await openTwo(machine, [], {}, config)
  const creating = first.create('t', 0, { isNew: true })
  while (![...machine.machine.disk.image().keys()].some(name => name.includes('/t-0')))
    await machine.world.pass(0.01)
  config.retentionMs = 2_000
  first.configure('t')
  assert.equal((await machine.run(creating)).config.retentionMs, 2_000)
  await machine.run(first.stop())
  machine.machine.kill()

  const second = await openTwo(machine, [], {}, config)
  config.retentionMs = 3_000
  second.start()
  assert.equal(second.get('t', 0)!.config.retentionMs, 3_000)
})

test('a move keeps the time of each segment’s last write, from which retention counts', async () => {
  const machine = new SimulatedDirectory(1)
  const logs = await openTwo(machine)
  const log = await machine.run(logs.create('t', 0, { isNew: true }))
  for (let i = 0; i < 40; i++) log.appendAsLeader(batch([`value-${i}`]), 0, 'client')
  await machine.run(log.written())
  const { changedMs } = log.segments[0]!
  await machine.world.pass(60_000)
  await machine.run(logs.move(log, logs.directories[1]!))
  assert.deepEqual([log.folder, log.segments[0]!.changedMs], ['/b/t-0', changedMs])
})
