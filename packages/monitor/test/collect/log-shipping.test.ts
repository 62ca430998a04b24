import assert from 'node:assert/strict'
import { appendFileSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { nodeLogFiles } from '@vivarium/log-feed'
import { nodeClock } from '@vivarium/platform/node'
import { isParsed, LogReader, positionOf } from '../../src/collect/log-files/log-reader.ts'
import { templateOf } from '../../src/parse/templates.ts'
import type { DeadLetter, LogRecord } from '../../src/records.ts'

const line = (n: number, level = 'INFO ') =>
  `2026-11-24 12:00:${String(n % 60).padStart(2, '0')},123 [myid:2] - ${level} [main:QuorumPeer@1] - message ${n}\n`

function logFile(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-ship-'))
  t.after(() => rmSync(folder, { recursive: true }))
  return join(folder, 'server-2.log')
}

async function ship(shipper: LogReader): Promise<(LogRecord | DeadLetter)[]> {
  const records: (LogRecord | DeadLetter)[] = []
  for (let quiet = 0; quiet < 5; ) {
    const { entries: some, isCaughtUp } = await shipper.poll()
    records.push(...some.map(({ record }) => record))
    quiet = isCaughtUp && some.length === 0 ? quiet + 1 : 0
  }
  return records
}

const open = (path: string, last: LogRecord | DeadLetter | undefined = undefined) =>
  new LogReader(
    { name: 'server-2', path, cluster: 'c' },
    { files: nodeLogFiles, clock: nodeClock },
    { position: last === undefined ? null : positionOf(last), onGap: problem => assert.fail(problem) },
  )

const messages = (records: readonly (LogRecord | DeadLetter)[]) =>
  records.map(record => ('message' in record ? record.message : `? ${record.raw}`))

test('a line becomes a record with all its fields, a stack trace stays with its line, and an unreadable line becomes a dead letter', async t => {
  const path = logFile(t)
  writeFileSync(path, `${line(1, 'WARN ')}java.io.IOException: gone\n\tat a.b.C\n${line(2)}`)
  const shipper = open(path)
  const records = (await ship(shipper)) as LogRecord[]
  assert.deepEqual(messages(records), ['message 1', 'message 2'])
  const [first] = records
  assert.deepEqual(
    [first!.level, first!.myid, first!.class, first!.server, first!.cluster],
    ['WARN', 2, 'QuorumPeer', 'server-2', 'c'],
  )
  assert.equal(first!.stack, 'java.io.IOException: gone\n\tat a.b.C')
  assert.equal(first!.template, records[1]!.template)
  await shipper.close()

  const nonsense = logFile(t)
  writeFileSync(nonsense, 'what is this\n')
  const other = open(nonsense)
  assert.deepEqual((await ship(other)).map(isParsed), [false])
  await other.close()
})

test('lines in the layout of brokers become the same records', async t => {
  const path = logFile(t)
  writeFileSync(
    path,
    '[2026-11-24 12:00:01,123] ERROR Disk (full) on /a (kafka.log.LogManager)\n\tat a.b.C\n',
  )
  const shipper = open(path)
  const [record] = (await ship(shipper)) as LogRecord[]
  assert.deepEqual(
    [record!.level, record!.class, record!.message, record!.stack, record!.myid],
    ['ERROR', 'LogManager', 'Disk (full) on /a', '\tat a.b.C', null],
  )
  await shipper.close()
})

test('a monitor that is killed at any moment loses no entry and publishes none twice', async t => {
  const path = logFile(t)
  writeFileSync(path, Array.from({ length: 50 }, (_, i) => line(i)).join(''))
  const shipper = open(path)
  const all = await ship(shipper)
  await shipper.close()
  assert.equal(all.length, 50)
  for (let published = 0; published <= 50; published += 7) {
    const next = open(path, all[published - 1])
    assert.deepEqual(messages(await ship(next)), messages(all.slice(published)), `killed after ${published}`)
    await next.close()
  }
})

test('a log that was rotated while the monitor was down is read to its end, then the new one', async t => {
  const path = logFile(t)
  writeFileSync(path, line(1) + line(2))
  const shipper = open(path)
  const first = await ship(shipper)
  await shipper.close()
  appendFileSync(path, line(3))
  renameSync(path, `${path}.1`)
  writeFileSync(path, line(4))
  const next = open(path, first.at(-1))
  assert.deepEqual(messages(await ship(next)), ['message 3', 'message 4'])
  await next.close()
})

test('a reader that has waited through two rotations reads all three files', async t => {
  const path = logFile(t)
  writeFileSync(path, line(1))
  const reader = open(path)
  await ship(reader)
  renameSync(path, `${path}.2`)
  utimesSync(`${path}.2`, 1, 1)
  writeFileSync(`${path}.1`, line(2))
  writeFileSync(path, line(3))
  assert.deepEqual(messages(await ship(reader)), ['message 2', 'message 3'])
  await reader.close()
})

test('entries that differ only in names, numbers or the length of a list are of one kind', () => {
  const kindOf = (message: string) => templateOf(message).template
  const same: [string, string][] = [
    ['Group billing is Stable with generation 1', 'Group shop-orders is Stable with generation 12'],
    ['New partitions: a-0', 'New partitions: a-0, __offsets-1, b.c-2'],
    ['Leader of x-1, ISR [1,2,3]', 'Leader of __x-2, ISR [1]'],
  ]
  for (const [one, other] of same) assert.equal(kindOf(one), kindOf(other), one)
  assert.notEqual(kindOf('Group a is Stable'), kindOf('Group a is Empty'))
})

test('an entry has the same position in a log and in the copy that copytruncate makes', async t => {
  const path = logFile(t)
  writeFileSync(path, line(1) + line(2))
  const reader = open(path)
  const [first, second] = await ship(reader)
  await reader.close()
  writeFileSync(`${path}.1`, line(1) + line(2))
  writeFileSync(path, line(3))
  const next = open(path, first)
  const [copied] = await ship(next)
  await next.close()
  assert.deepEqual(positionOf(copied!), positionOf(second!))
})
