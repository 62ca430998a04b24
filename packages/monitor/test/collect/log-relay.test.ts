import assert from 'node:assert/strict'
import { appendFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { nodeLogFiles } from '@vivarium/log-feed'
import { silentLog } from '@vivarium/platform'
import { nodeClock as clock } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { fc } from '../../../test-support/src/fast-check.ts'
import { skippingClock } from '../../../test-support/src/store-contract.ts'
import { until } from '../../../test-support/src/until.ts'
import { LogRelay } from '../../src/collect/log-files/log-relay.ts'
import { LogWatcher } from '../../src/collect/log-files/log-watcher.ts'
import { LineParser } from '../../src/parse/line-parser.ts'
import { Connection, type Sendable } from '../../src/publish/connection.ts'
import { LogShipper } from '../../src/publish/log-shipper.ts'
import { jsonOf } from '../../src/publish/record-json.ts'
import { RelayedRuns } from '../../src/publish/relayed-runs.ts'
import type { LogRecord } from '../../src/records.ts'
import { topics } from '../../src/topic-names.ts'
import { collected } from '../collected.ts'
import { entriesIn } from '../log-lines.ts'

const line = (text: string | number, thread = 'main') =>
  `2026-11-24 12:00:00,123 [myid:2] - INFO  [${thread}:QuorumPeer@1] - ${text}\n`
const range = (from: number, count: number) => Array.from({ length: count }, (_, n) => `größe ${from + n}`)

test('a record is serialised exactly as JSON.stringify does it', async () => {
  const pieces = fc.constantFrom('0x1f', '/a/b', 'group g', 'word', '12', ...' "\\\té😀\u0001')
  const text = fc.array(pieces, { maxLength: 6 }).map(parts => parts.join(''))
  await fc.assert(
    fc.property(text, text, (message, thread) => {
      const log = `${line(message, thread)}10:15:30 WARN ${message}\n${line(message)}more\n`
      for (const { record } of entriesIn(log)) assert.equal(jsonOf(record), JSON.stringify(record))
    }),
    { numRuns: 500 },
  )
})

test('the publisher uses relayed entries only if they directly follow its current position', () => {
  const runs = new RelayedRuns(({ source }) => ({ topic: 't', key: 'k', value: `é${source.offset}` }))
  const add = (file: string, afterOffset: number | null, ...offsets: number[]) => {
    const records = offsets.map(offset => ({ source: { offset } }) as LogRecord)
    runs.add({ file, afterOffset, lastOffset: offsets.at(-1)!, end: offsets.at(-1)! + 10, records })
  }
  const after = (file: string, offset: number) =>
    runs.takeAfter({ file, offset })?.records.map(({ value }) => String(value))
  add('a', null, 20, 30)
  add('a', 30, 40)
  add('a', 50, 60)
  add('b', null, 0, 10)
  assert.equal(after('a', 10), undefined)
  assert.deepEqual(after('a', 20), ['é30', 'é40'])
  assert.equal(after('a', 40), undefined)
  assert.deepEqual(after('b', 0), ['é10'])
  assert.equal(after('a', 50), undefined)
})

test('each log line is parsed and published once, whether the alert rules or the publisher reach the line first', async t => {
  await using servers = await startCluster()
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  const source = {
    cluster: 'c',
    name: 'zk',
    path,
    topic: topics.logs,
    files: nodeLogFiles,
    relay: new LogRelay(),
  }
  const connection = new Connection({ bootstrapServers: servers.bootstrapServers }, { clock, log: silentLog })
  const shipper = new LogShipper(source, connection, { clock, log: silentLog }, loss => assert.fail(loss))
  const watcher = new LogWatcher(source, { files: nodeLogFiles, clock, log: silentLog }, null)
  const written: string[] = []
  const write = (count: number) => {
    const messages = range(written.length, count)
    appendFileSync(path, messages.map(message => line(message)).join(''))
    written.push(...messages)
  }
  const watch = () =>
    watcher.read(
      () => {},
      () => shipper.wake(),
    )
  const untilPublished = async (meanwhile: () => Promise<void> | void) => {
    let published: string[] = []
    await until(
      async () => {
        await meanwhile()
        const records = await collected(connection.tail(topics.logs, 100_000))
        published = records.map(({ value }) => JSON.parse(String(value)).message)
        return published.at(-1) === written.at(-1)
      },
      () => `${published.length} of ${written.length} entries are published`,
    )
    assert.deepEqual(published, written)
  }
  await connection.retry('create the topics', async () => {})
  write(1)
  const running = shipper.run()
  try {
    await untilPublished(watch)

    const parse = t.mock.method(LineParser.prototype, 'parse')
    write(3_000)
    await untilPublished(watch)
    // The shipper may parse a chunk by itself, if its timer expires before the rules have read.
    t.diagnostic(`${parse.mock.callCount()} calls for 3,000 lines`)
    assert.ok(parse.mock.callCount() < 2 * 3_000, `${parse.mock.callCount()} calls`)
    parse.mock.restore()

    // The shipper is ahead of the rules, and then the rules cross a rotation first.
    write(100)
    await untilPublished(() => shipper.wake())
    write(100)
    renameSync(path, `${path}.1`)
    writeFileSync(path, '')
    write(1_500)
    await untilPublished(watch)
  } finally {
    await Promise.all([connection.close(), watcher.close(), running])
  }
})

test('the publisher warns of duplicates if a log’s last published entry may be too far back to find', async () => {
  const warningsWith = async (topicLength: number) => {
    const batch = Array(1_000).fill({ key: null })
    // The connection is already closed, so the shipper stops as soon as it has searched the topics.
    const connection = {
      signal: AbortSignal.abort(),
      retry: (_what: string, task: () => Promise<void>) => task(),
      untilReplicated: async () => {},
      tail: (_topic: string, last: number) => Array(Math.min(last, topicLength) / batch.length).fill(batch),
    }
    const warnings: string[] = []
    const log = { ...silentLog, warn: (text: string) => void warnings.push(text) }
    const source = { cluster: 'c', name: 'quiet', path: 'quiet.log', topic: topics.logs, files: nodeLogFiles }
    await new LogShipper(source, connection as never, { clock, log }, loss => assert.fail(loss)).run()
    return warnings
  }
  assert.deepEqual(await warningsWith(999_000), [])
  assert.match((await warningsWith(2_000_000)).join(), /no entry of quiet.*may be published twice/)
})

test('the oldest relayed entries are dropped when more than 32 MiB of them wait', () => {
  const value = 'x'.repeat(2 ** 20)
  const runs = new RelayedRuns(() => ({ topic: 't', key: 'k', value }))
  for (let offset = 1; offset <= 33; offset++) {
    const records = [{ source: { offset } } as LogRecord]
    runs.add({ file: 'a', afterOffset: offset - 1, lastOffset: offset, end: offset + 1, records })
  }
  assert.equal(runs.takeAfter({ file: 'a', offset: 0 })?.offset, undefined)
  assert.equal(runs.takeAfter({ file: 'a', offset: 1 })?.offset, 2)
})

test('the publisher sends no further batch after one that was not acknowledged', async t => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  writeFileSync(
    path,
    range(0, 3_000)
      .map(message => line(message))
      .join(''),
  )
  const refused = Promise.reject(new Error('not acknowledged'))
  await assert.rejects(refused)
  const closing = new AbortController()
  let batches = 0
  const connection = {
    signal: closing.signal,
    retry: (_what: string, task: () => Promise<void>) => task(),
    untilReplicated: async () => {},
    tail: () => [],
    send(_what: string, records: readonly unknown[]) {
      if (records.length === 0) return Promise.resolve()
      if (++batches > 1) closing.abort()
      return refused
    },
  }
  const source = { cluster: 'c', name: 'zk', path, topic: topics.logs, files: nodeLogFiles }
  const shipper = new LogShipper(source, connection as never, { clock, log: silentLog }, t.assert.fail)
  await assert.rejects(shipper.run(), /not acknowledged/)
  assert.equal(batches, 1)
})

test('the publisher loses no line if only one of the log’s topic and the dead-letter topic takes a batch', async t => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  writeFileSync(path, `unreadable\n${line('first')}${line('last')}`)
  const closing = new AbortController()
  const stored: { topic: string; key: Buffer; value: Sendable['value'] }[] = []
  let offlineTopic: string | null = topics.deadLetters
  const connection = {
    signal: closing.signal,
    retry: (_what: string, task: () => Promise<void>) => task(),
    untilReplicated: async () => {},
    tail: (topic: string) => [stored.filter(record => record.topic === topic)],
    async send(_lane: string, records: readonly Sendable[]) {
      const accepted = records.filter(({ topic }) => topic !== offlineTopic)
      stored.push(...accepted.map(record => ({ ...record, key: Buffer.from(record.key) })))
      if (accepted.length < records.length) throw new Error('not acknowledged')
      if (records.some(({ value }) => String(value).includes('"last"'))) closing.abort()
    },
  }
  const source = { cluster: 'c', name: 'zk', path, topic: topics.logs, files: nodeLogFiles }
  const world = { clock: skippingClock(), log: silentLog }
  const ship = () => new LogShipper(source, connection as never, world, t.assert.fail).run()
  await assert.rejects(ship(), /not acknowledged/)
  offlineTopic = topics.logs
  await assert.rejects(ship(), /not acknowledged/)
  offlineTopic = null
  await ship()
  const published = stored.map(({ value }) => JSON.parse(String(value)))
  assert.deepEqual(
    published.map(({ raw, message }) => raw ?? message),
    ['unreadable', 'first', 'last'],
  )
})

test('the publisher reports the lines that were rotated away while it was down', async t => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  const source = { cluster: 'c', name: 'zk', path, topic: topics.logs, files: nodeLogFiles }
  const stored: object[] = []
  const onLoss = t.mock.fn((_problem: string) => {})
  for (const message of ['before', 'after']) {
    writeFileSync(`${path}.new`, line(message).repeat(2))
    renameSync(`${path}.new`, path)
    const closing = new AbortController()
    const connection = {
      signal: closing.signal,
      retry: (_what: string, task: () => Promise<void>) => task(),
      untilReplicated: async () => {},
      tail: (topic: string) => (topic === topics.logs ? [stored] : []),
      async send(_lane: string, records: readonly Sendable[]) {
        stored.push(...records.map(({ key, value }) => ({ key: Buffer.from(key), value })))
        if (records.length > 0) closing.abort()
      },
    }
    await new LogShipper(source, connection as never, { clock, log: silentLog }, onLoss).run()
  }
  assert.match(onLoss.mock.calls.map(call => call.arguments).join(), /rotated away before it was fully read/)
})
