import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogFiles } from '@vivarium/log-feed'
import { type Clock, silentLog } from '@vivarium/platform'
import { LogWatcher } from '../../src/collect/log-files/log-watcher.ts'
import type { LogRecord } from '../../src/records.ts'
import { parseLogLine } from '../log-lines.ts'

const message = 'fsync-ing the write ahead log in SyncThread:1 took 2345ms (File size is 65552 bytes)'
const logger = 'org.apache.zookeeper.server.persistence.FileTxnLog'
const apache = (time: string) => `${time} [myid:1] - WARN  [SyncThread:1:FileTxnLog@394] - ${message}`
const time = '2026-03-02 10:15:30,123'
const writtenMs = Date.UTC(2026, 2, 2, 10, 15, 30, 123)
const hourMs = 3_600_000

const layouts = {
  'Apache ZooKeeper': apache(time),
  'a file with a byte order mark': `\uFEFF${apache(time)}`,
  Kafka: `[${time}] WARN ${message} (${logger})`,
  Strimzi: `${time} WARN ${message} (${logger}) [QuorumPeer[myid=1](plain=[0:0]:2181)]`,
  HBase: `${time} WARN  [SyncThread:1] persistence.FileTxnLog: ${message}`,
  Hadoop: `${time} WARN ${logger}: ${message}`,
  Pulsar: `2026-03-02T11:15:30,123+0100 [SyncThread:1] WARN  ${logger} - ${message}`,
  Docker: JSON.stringify({
    log: `${apache('2026-03-02 05:15:30,123')}\n`,
    stream: 'stdout',
    time: '2026-03-02T10:15:30.123456789Z',
  }),
  Kubernetes: `2026-03-02T10:15:30.123456789Z stdout F ${time} WARN ${logger}: ${message}`,
  Logstash: JSON.stringify({
    '@timestamp': '2026-03-02T10:15:30.123Z',
    level: 'WARN',
    logger_name: logger,
    message,
  }),
}

for (const [name, line] of Object.entries(layouts))
  test(`the layout of ${name} is parsed`, () => {
    const parsed = parseLogLine(line)!
    assert.deepEqual(
      [parsed.writtenMs, parsed.level, parsed.class, parsed.message],
      [writtenMs, 'WARN', 'FileTxnLog', message],
    )
  })

/**
 * A watcher of a file that was last changed at `writtenMs`. `read` returns the times and ages of the new
 * entries.
 */
function watch(
  text: string | null,
  { wallMs = writtenMs, timeZone }: { wallMs?: number; timeZone?: string } = {},
) {
  const file = { text }
  const files = {
    open: async () =>
      file.text === null
        ? null
        : {
            inode: '1',
            size: async () => file.text!.length,
            read: async (into: Buffer, position: number) => into.write(file.text!.slice(position)),
            close: async () => {},
          },
    stat: () =>
      file.text === null ? null : { inode: '1', sizeBytes: file.text.length, modifiedMs: writtenMs },
  } as unknown as LogFiles
  const clock = { wallMs: () => wallMs, monotonicMs: () => 0, soon: queueMicrotask } as Clock
  const watcher = new LogWatcher(
    { cluster: 'c', name: 's', path: '/zk.log', timeZone },
    { files, clock, log: silentLog },
    null,
  )
  const read = async () => {
    const found: { ts: number; ageMs: number }[] = []
    for (let polls = 0; polls < 3; polls++)
      await watcher.read(({ ts }: LogRecord, ageMs) => found.push({ ts, ageMs }))
    return found
  }
  return { file, watcher, read }
}

test('the time zone of a log is detected, and the age of its entries does not depend on it', async () => {
  for (const hour of ['05', '10', '19']) {
    const backlog = `${apache(`2026-03-02 ${hour}:14:30,123`)}\n${apache(`2026-03-02 ${hour}:15:30,123`)}\n`
    assert.deepEqual(await watch(backlog, { wallMs: writtenMs + 5_000 }).read(), [
      { ts: writtenMs - 60_000, ageMs: 65_000 },
      { ts: writtenMs, ageMs: 5_000 },
    ])
  }
})

test('an entry that appears while the monitor watches is new, whatever its timestamp says', async () => {
  const { file, read } = watch(`${apache(time)}\n`)
  await read()
  file.text += `${apache('2099-01-01 00:00:00,000')}\n${apache('2001-01-01 00:00:00,000')}\n`
  assert.deepEqual(
    (await read()).map(({ ageMs }) => ageMs),
    [0, 0],
  )
})

test('a configured time zone is used, with its daylight saving time', async () => {
  const found = await watch(`${apache(time)}\n${apache('2026-07-02 10:15:30,123')}\n`, {
    timeZone: 'Europe/Berlin',
  }).read()
  assert.deepEqual(
    found.map(({ ts }) => ts),
    [writtenMs - hourMs, Date.UTC(2026, 6, 2, 8, 15, 30, 123)],
  )
})

test('a log that is missing or has an unknown layout is reported, but not a banner before its first entry', async () => {
  const problemOf = async (text: string | null) => {
    const { watcher, read } = watch(text)
    await read()
    return watcher.problem
  }
  assert.equal(await problemOf(null), '/zk.log does not exist')
  assert.equal(await problemOf('Mar 02 10:15:30 zk1 WARN slow\n'), 'the layout of /zk.log is not supported')
  assert.equal(await problemOf(`Using config: zoo.cfg\n${apache(time)}\n`), null)
})
