import assert from 'node:assert/strict'
import {
  appendFileSync,
  closeSync,
  copyFileSync,
  openSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import {
  ChannelClient,
  LogFeed,
  type LogFiles,
  nodeLogFiles,
  openLogSpool,
  readMonitorSecrets,
  secretNetwork,
  spoolFiles,
} from '@vivarium/log-feed'
import { nodeClock as clock } from '@vivarium/platform/node'
import { temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { until } from '../../../test-support/src/until.ts'
import type { Position } from '../../src/collect/log-files/log-follower.ts'
import { isParsed, LogReader } from '../../src/collect/log-files/log-reader.ts'
import { RemoteLog } from '../../src/collect/log-files/remote-log.ts'

const secret = 'the secret of this cluster'
const line = (n: number) => `2026-11-24 12:00:00,123 [myid:2] - INFO  [main:QuorumPeer@1] - ${n}\n`
const lines = (from: number, to: number) => range(from, to).map(line).join('')
const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, index) => from + index)

/** A machine that serves a log, and a monitor that follows it. */
async function setUp(t: TestContext, files: LogFiles, secrets = { source: [secret], monitor: [secret] }) {
  const folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  const feed = new LogFeed(new Map([['zookeeper', { path, files }]]), {
    clock,
    network: secretNetwork(secrets.source),
  })
  let listener = await feed.listen({ host: '127.0.0.1', port: 0 })
  const network = secretNetwork(secrets.monitor)
  const remote = new RemoteLog('zk', listener.address, 'zookeeper', { clock, network })
  const stopping = new AbortController()
  const following = remote.follow(stopping.signal)
  t.after(async () => {
    stopping.abort()
    await Promise.all([following, listener.close()])
    await folder[Symbol.asyncDispose]()
  })
  const gaps: string[] = []
  const readerAt = (
    position: Position | null,
    source: { path: string; files: LogFiles } = { path: 'zk', files: remote },
  ) => {
    const reader = new LogReader(
      { cluster: 'c', name: 'zk', path: source.path },
      { files: source.files, clock },
      { position, onGap: gap => gaps.push(gap) },
    )
    const seen: number[] = []
    const readUpTo = async (last: number) => {
      await until(
        async () => {
          for (let isCaughtUp = false; !isCaughtUp; ) {
            const polled = await reader.poll()
            seen.push(...polled.entries.map(({ record }) => (isParsed(record) ? Number(record.message) : -1)))
            isCaughtUp = polled.isCaughtUp
          }
          return seen.at(-1) === last
        },
        () => `only ${seen} have arrived`,
      )
      return seen
    }
    return { reader, readUpTo }
  }
  /** Runs `action` while the monitor cannot reach the source. */
  const whileUnreachable = async <T>(action: () => T | Promise<T>) => {
    await feed.untilDelivered(1)
    await listener.close()
    await until(() => remote.problem !== null)
    const result = await action()
    listener = await feed.listen(listener.address)
    await until(() => remote.problem === null)
    return result
  }
  return { path, feed, listener, remote, network, gaps, readerAt, whileUnreachable }
}

test('a remote file is read through growth, rotation and copytruncate, and from an earlier position', async t => {
  const { path, readerAt, gaps, feed } = await setUp(t, nodeLogFiles)
  const { reader, readUpTo } = readerAt(null)
  writeFileSync(path, lines(1, 3))
  await readUpTo(3)
  const { position } = reader
  appendFileSync(path, lines(4, 30_000))
  renameSync(path, `${path}.1`)
  writeFileSync(path, line(30_001))
  await readUpTo(30_001)
  assert.deepEqual(await readerAt(position).readUpTo(30_001), range(4, 30_001))
  await feed.untilDelivered(1)
  appendFileSync(path, line(30_002))
  copyFileSync(path, `${path}.2`)
  truncateSync(path)
  appendFileSync(path, line(30_003))
  assert.deepEqual(await readUpTo(30_003), range(1, 30_003))
  assert.deepEqual(gaps, [])
})

test('log lines that the monitor has received stay readable after the remote server dies, including lines in rotated files', async t => {
  const { path, feed, listener, readerAt, gaps } = await setUp(t, spoolFiles)
  const write = await openLogSpool(path, assert.fail, {
    maxFileBytes: 200,
    maxTotalBytes: 2 ** 20,
    maxFiles: 100,
  })
  for (const n of range(1, 14)) write(line(n))
  await feed.untilDelivered(1)
  await listener.close()
  assert.deepEqual(await readerAt(null).readUpTo(14), range(1, 14))
  assert.deepEqual(gaps, [])
})

test('when a full spool deletes its oldest files, the reader reports the gap and continues with the oldest remaining file', async t => {
  const { path, feed, readerAt, gaps } = await setUp(t, spoolFiles)
  const write = await openLogSpool(path, assert.fail, {
    maxFileBytes: 1,
    maxTotalBytes: 2 ** 20,
    maxFiles: 3,
  })
  write(line(1))
  const first = readerAt(null)
  await first.readUpTo(1)
  for (const n of range(2, 9)) write(line(n))
  await feed.untilDelivered(1)
  assert.deepEqual(await readerAt(first.reader.position).readUpTo(9), [7, 8, 9])
  assert.match(gaps.join(), /^zk was rotated away before it was fully read/)
})

test('new lines arrive after a power loss has truncated the log to before the reader’s position', async t => {
  const { path, feed, readerAt, gaps } = await setUp(t, spoolFiles)
  writeFileSync(path, lines(1, 5))
  const { reader, readUpTo } = readerAt(null)
  await readUpTo(5)
  const { position } = reader
  truncateSync(path, lines(1, 2).length + 9)
  const write = await openLogSpool(path, assert.fail)
  write(lines(6, 20))
  await feed.untilDelivered(1)
  assert.deepEqual(await readUpTo(20), range(1, 20))
  assert.deepEqual(await readerAt(position).readUpTo(20), range(6, 20))
  assert.deepEqual(gaps, [])
})

for (const place of ['the cached file', 'a newer file'])
  test(`a monitor with an outdated cache resumes at its peer’s position in ${place}`, async t => {
    const { path, readerAt, gaps, whileUnreachable } = await setUp(t, spoolFiles)
    writeFileSync(`${path}.1`, lines(1, 10))
    writeFileSync(path, lines(11, 20))
    const { readUpTo } = await whileUnreachable(async () => {
      if (place === 'a newer file') renameSync(path, `${path}.2`)
      appendFileSync(path, lines(21, 30))
      const peer = readerAt(null, { path, files: spoolFiles })
      await peer.readUpTo(30)
      await peer.reader.close()
      const successor = readerAt(peer.reader.position)
      await successor.reader.poll()
      appendFileSync(path, lines(31, 35))
      return successor
    })
    assert.deepEqual(await readUpTo(35), range(31, 35))
    assert.deepEqual(gaps, [])
  })

test('the monitor keeps the lines that a server loses in a power loss, even if the server restarts twice', async t => {
  const { path, readerAt, gaps, whileUnreachable } = await setUp(t, spoolFiles)
  writeFileSync(path, lines(1, 20))
  await whileUnreachable(() => {
    truncateSync(path, lines(1, 12).length + 9)
    renameSync(path, `${path}.1`)
    writeFileSync(path, lines(21, 25))
  })
  await whileUnreachable(() => {
    renameSync(path, `${path}.2`)
    writeFileSync(path, lines(26, 30))
  })
  assert.deepEqual(await readerAt(null).readUpTo(30), range(1, 30))
  assert.deepEqual(gaps, [])
})

test('a new reader gets the cached lines of a dead server, although a power loss has shortened an earlier file', async t => {
  const { path, readerAt, whileUnreachable } = await setUp(t, spoolFiles)
  const position = await whileUnreachable(async () => {
    writeFileSync(path, lines(1, 20))
    const peer = readerAt(null, { path, files: spoolFiles })
    await peer.readUpTo(20)
    await peer.reader.close()
    truncateSync(path, lines(1, 12).length)
    renameSync(path, `${path}.1`)
    writeFileSync(path, lines(21, 25))
    return peer.reader.position
  })
  assert.deepEqual(await whileUnreachable(() => readerAt(position).readUpTo(25)), range(21, 25))
})

test('a burst that exceeds one response stays readable after the remote server dies', async t => {
  const { path, feed, listener, readerAt } = await setUp(t, spoolFiles)
  writeFileSync(path, lines(1, 10))
  await feed.untilDelivered(1)
  appendFileSync(path, lines(11, 40_000))
  await feed.untilDelivered(1)
  await listener.close()
  assert.deepEqual(await readerAt(null).readUpTo(40_000), range(1, 40_000))
})

test('a log that is deleted and written again is read from its beginning', async t => {
  const { path, readerAt } = await setUp(t, nodeLogFiles)
  const { readUpTo } = readerAt(null)
  writeFileSync(path, lines(1, 3))
  await readUpTo(3)
  rmSync(path)
  writeFileSync(path, lines(4, 6))
  assert.deepEqual(await readUpTo(6), range(1, 6))
})

test('lines are still read after the zero bytes that copytruncate leaves if the writer does not use O_APPEND', async t => {
  const { path, readerAt, gaps } = await setUp(t, nodeLogFiles)
  const { readUpTo } = readerAt(null)
  const descriptor = openSync(path, 'w')
  t.after(() => closeSync(descriptor))
  for (const from of [1, 1_001, 2_001]) {
    writeSync(descriptor, lines(from, from + 999))
    assert.deepEqual(await readUpTo(from + 999), range(1, from + 999))
    copyFileSync(path, `${path}.${from}`)
    truncateSync(path)
  }
  assert.deepEqual(gaps, [])
})

test('a log source accepts a monitor only if the monitor has one of the source’s secrets', async t => {
  for (const secrets of [
    { source: [secret], monitor: [] },
    { source: [], monitor: [secret] },
    { source: [secret], monitor: [`${secret}!`] },
  ]) {
    const { remote } = await setUp(t, nodeLogFiles, secrets)
    await until(
      () => /has another VIVARIUM_MONITOR_SECRET/.test(remote.problem ?? ''),
      () => `${remote.problem}`,
    )
    assert.equal(remote.stat(), null)
  }
  const { remote } = await setUp(t, nodeLogFiles, {
    source: ['the previous secret', secret],
    monitor: [secret],
  })
  await until(() => remote.problem === null)
})

test('a secret that is too short or in an unreadable file is rejected with an error that names its source', () => {
  assert.deepEqual(readMonitorSecrets({ VIVARIUM_MONITOR_SECRET: ` ${secret}\r\n` }), [secret])
  assert.deepEqual(readMonitorSecrets({ VIVARIUM_MONITOR_SECRET: '' }), [])
  assert.throws(() => readMonitorSecrets({ VIVARIUM_MONITOR_SECRET: 'short' }), /fewer than 16 characters/)
  assert.throws(
    () => readMonitorSecrets({ VIVARIUM_MONITOR_SECRET_FILE: 'missing' }),
    /_FILE=missing cannot be read/,
  )
})

test('an invalid request gets an error or a closed connection, without affecting other monitors', async t => {
  const { path, listener, network, readerAt } = await setUp(t, nodeLogFiles)
  writeFileSync(path, line(1))
  const client = new ChannelClient(listener.address, { clock, network })
  t.after(() => client.close())
  const ask = (request: unknown) => client.ask(request, 60_000)
  await assert.rejects(ask(null), /serves only the log of zookeeper/)
  await assert.rejects(ask({ log: 'zookeeper', ask: 'write' }), /does not know this request/)
  await assert.rejects(ask({ log: 'zookeeper', ask: 'read', position: -1, length: 1 }), /whole numbers/)
  await assert.rejects(ask('x'.repeat(2_000)), /closed the connection/)
  assert.deepEqual(await readerAt(null).readUpTo(1), [1])
})
