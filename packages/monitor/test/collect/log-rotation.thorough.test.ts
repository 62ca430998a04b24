import assert from 'node:assert/strict'
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { nodeLogFiles } from '@vivarium/log-feed'
import { temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { until } from '../../../test-support/src/until.ts'
import { FollowedLog, routes } from '../followed-log.ts'

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, index) => from + index)
const lines = (from: number, to: number) =>
  range(from, to)
    .map(n => `2026-11-24 12:00:00,123 [myid:2] - INFO  [main:QuorumPeer@1] - ${n}\n`)
    .join('')

/** Names of the nth rotated file of zookeeper.log. */
const namings: Record<string, (n: number) => string> = {
  'logback, by date and size': n => `zookeeper.2026-03-02.${n}.log`,
  'logback, compressed': n => `zookeeper.2026-03-02.${n}.log.gz`,
  'log4j 2': n => `zookeeper-${n}.log`,
  'log4j 2, compressed': n => `zookeeper-03-02-2026-${n}.log.gz`,
  'log4j, hourly': n => `zookeeper.log.2026-03-02-0${n}`,
  'logrotate with dateext and compress': n => `zookeeper.log-2026030${n}.gz`,
}

for (const route of routes) {
  /** A log whose lines 1 to 3 have been read. */
  async function setUp(t: TestContext) {
    const folder = await temporaryFolder()
    const path = join(folder.path, 'zookeeper.log')
    const log = new FollowedLog(path, route)
    t.after(async () => {
      await log.stop()
      await folder[Symbol.asyncDispose]()
    })
    let rotations = 0
    /**
     * Appends lines, and moves the log to `name`. Each file gets a modification time in a different second,
     * as it would with real, slower rotations.
     */
    const rotate = (last: string, name: string, how: 'rename' | 'copytruncate' = 'rename') => {
      const target = join(folder.path, name)
      appendFileSync(path, last)
      mkdirSync(dirname(target), { recursive: true })
      const isCompressed = /\.(gz|zip)$/.test(name)
      if (isCompressed) writeFileSync(target, gzipSync(readFileSync(path)))
      else if (how === 'rename') renameSync(path, target)
      else copyFileSync(path, target)
      const seconds = Date.now() / 1000 - 100 + rotations++
      utimesSync(target, seconds, seconds)
      if (isCompressed && how === 'rename') utimesSync(path, seconds, seconds)
      if (how === 'copytruncate') truncateSync(path)
      else rmSync(path, { force: true })
      appendFileSync(path, '')
    }
    writeFileSync(path, lines(1, 3))
    await log.start()
    await log.readUpTo(3)
    return { path, log, rotate, at: (name: string) => join(folder.path, name) }
  }

  for (const [appender, nameOf] of Object.entries(namings))
    for (const isDown of [false, true])
      test(`${route}: three rotations by ${appender} lose no lines${isDown ? ', even if the reader is stopped meanwhile' : ''}`, async t => {
        const { path, log, rotate } = await setUp(t)
        if (isDown) await log.stop()
        rotate(lines(4, 1_000), nameOf(1))
        rotate(lines(1_001, 1_002), nameOf(2))
        rotate(lines(1_003, 2_000), nameOf(3))
        appendFileSync(path, lines(2_001, 2_002))
        if (isDown) await log.start()
        assert.deepEqual(await log.readUpTo(2_002), range(1, 2_002))
        assert.deepEqual(log.gaps, [])
      })

  for (const name of ['archive/zookeeper.log.1', 'another name', 'zookeeper.log.1.zip'])
    test(`${route}: after a rotation to "${name}", the rest of the old file is read through the open descriptor`, async t => {
      const { path, log, rotate } = await setUp(t)
      rotate(lines(4, 30_000), name)
      appendFileSync(path, lines(30_001, 30_001))
      assert.deepEqual(await log.readUpTo(30_001), range(1, 30_001))
    })

  test(`${route}: a file deleted while the reader was stopped is reported, even if it had been fully read`, async t => {
    const { path, log, rotate } = await setUp(t)
    await log.stop()
    rotate(lines(4, 5), 'archive/zookeeper.log.1')
    appendFileSync(path, lines(6, 6))
    await log.start()
    assert.deepEqual(await log.readUpTo(6), [1, 2, 3, 6])
    assert.match(log.gaps.join(), /was rotated away before it was fully read/)
  })

  test(`${route}: a rotated file that cannot be decompressed is reported by name`, async t => {
    const { path, log, rotate } = await setUp(t)
    rotate(lines(4, 5), 'zookeeper-1.log.zip')
    rotate(lines(6, 7), 'zookeeper-2.log.zip')
    appendFileSync(path, lines(8, 8))
    assert.deepEqual(await log.readUpTo(8), [1, 2, 3, 4, 5, 8])
    assert.match(log.gaps.join(), /zookeeper-2\.log\.zip cannot be read/)
  })

  test(`${route}: files that were deleted before the reader saw them are reported`, async t => {
    const { path, log, rotate, at } = await setUp(t)
    for (const n of [1, 2, 3]) rotate(lines(n + 3, n + 3), `zookeeper-${n}.log`)
    for (const n of [1, 2]) rmSync(at(`zookeeper-${n}.log`))
    appendFileSync(path, lines(7, 7))
    assert.deepEqual(await log.readUpTo(7), [1, 2, 3, 4, 6, 7])
    assert.match(log.gaps.join(), /rotated away before they were seen/)
  })

  test(`${route}: a compressed file that is cut short is read as far as possible, and reported`, async t => {
    const { path, log, rotate, at } = await setUp(t)
    await log.stop()
    rotate(lines(4, 20_000), 'zookeeper.log.1.gz')
    truncateSync(at('zookeeper.log.1.gz'), 20_000)
    appendFileSync(path, lines(20_001, 20_001))
    await log.start()
    const seen = await log.readUpTo(20_001)
    assert.deepEqual(seen, [...range(1, seen.length - 1), 20_001])
    assert.match(log.gaps.join(), /a compressed file is damaged/)
  })

  test(`${route}: a renamed file is followed until the writer switches to the new file`, async t => {
    const { path, log, rotate, at } = await setUp(t)
    rotate(lines(4, 4), 'zookeeper.log.1')
    for (const n of range(5, 8)) {
      await log.readUpTo(n - 1)
      await log.catchUp()
      appendFileSync(at('zookeeper.log.1'), lines(n, n))
    }
    appendFileSync(path, lines(9, 9))
    assert.deepEqual(await log.readUpTo(9), range(1, 9))
    assert.deepEqual(log.gaps, [])
  })

  test(`${route}: the copies made by copytruncate are read even if compressed, and each truncation is reported`, async t => {
    const { path, log, rotate } = await setUp(t)
    rotate(lines(4, 1_000), 'zookeeper.log.2.gz', 'copytruncate')
    rotate(lines(1_001, 4_000), 'zookeeper.log.1', 'copytruncate')
    appendFileSync(path, lines(4_001, 5_000))
    assert.deepEqual(await log.readUpTo(5_000), range(1, 5_000))
    assert.deepEqual(log.gaps, [])
    assert.equal(log.notes.filter(note => /was truncated/.test(note)).length, 2)
  })

  test(`${route}: a truncation is reported even if the reader saw the old content only in the rotated copy`, async t => {
    const { path, rotate } = await setUp(t)
    truncateSync(path)
    await using log = new FollowedLog(path, route)
    await log.start()
    rotate(lines(4, 5), 'zookeeper.log.1', 'copytruncate')
    appendFileSync(path, lines(6, 6))
    assert.deepEqual(await log.readUpTo(6), range(4, 6))
    assert.equal(log.notes.length, 1)
  })

  test(`${route}: manual copies of the log are not read after a rotation`, async t => {
    const { path, log, rotate, at } = await setUp(t)
    await log.stop()
    copyFileSync(path, at('zookeeper.log.bak'))
    appendFileSync(path, lines(4, 100))
    copyFileSync(path, at('zookeeper.log.20260302'))
    rotate('', 'zookeeper.log.1')
    appendFileSync(path, lines(101, 101))
    await log.start()
    assert.deepEqual(await log.readUpTo(101), range(1, 101))
    assert.deepEqual(log.gaps, [])
  })

  test(`${route}: if the log is a symbolic link, as on Kubernetes, rotated files are found next to the link target`, {
    skip: process.platform === 'win32' && 'Creating a symbolic link needs a privilege',
  }, async t => {
    const { path, log, at } = await setUp(t)
    await log.stop()
    const target = at('pods/0.log')
    mkdirSync(dirname(target))
    renameSync(path, target)
    symlinkSync(target, path)
    appendFileSync(target, lines(4, 5))
    renameSync(target, `${target}.20260302-101530`)
    writeFileSync(target, lines(6, 6))
    await log.start()
    assert.deepEqual(await log.readUpTo(6), range(1, 6))
    assert.deepEqual(log.gaps, [])
  })

  test(`${route}: a truncation is reported if no copy of the file was made`, async t => {
    const { path, log } = await setUp(t)
    writeFileSync(path, lines(4, 4))
    assert.deepEqual(await log.readUpTo(4), range(1, 4))
    assert.deepEqual(log.gaps, [])
    assert.match(log.notes.join(), /was truncated/)
  })

  test(`${route}: a file rotated before its first read is read in full, unless it was rotated before the reader started`, async t => {
    const { path, rotate } = await setUp(t)
    rotate('', 'zookeeper-1.log')
    await using log = new FollowedLog(path, route)
    await log.start()
    rotate(lines(4, 5), 'zookeeper-2.log')
    appendFileSync(path, lines(6, 6))
    assert.deepEqual(await log.readUpTo(6), range(4, 6))
  })
}

test('a log that is truncated and grows beyond the old position between two polls is read from its start', async () => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  writeFileSync(path, lines(1, 3))
  await using log = new FollowedLog(path, 'a local file')
  await log.start()
  await log.readUpTo(3)
  writeFileSync(path, lines(4, 9))
  assert.deepEqual(await log.readUpTo(9), range(1, 9))
})

test('a rotated file is listed once beside its compressed copy, and stays open for its last reader', async () => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  writeFileSync(`${path}.1`, lines(1, 3))
  writeFileSync(`${path}.1.gz`, gzipSync(lines(1, 3)))
  writeFileSync(path, lines(4, 4))
  const tracked = nodeLogFiles.track!(path)
  const rotated = await tracked.rotated(path)
  const file = (await tracked.open(rotated[0]!))!
  tracked.close()
  assert.equal(rotated.length, 1)
  assert.equal(await file.size(), lines(1, 3).length)
  await file.close()
})

test('a deleted log is held open for five minutes, and no longer', {
  skip: process.platform === 'win32' && 'Windows holds no rotated file open',
}, async t => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  writeFileSync(path, lines(1, 3))
  const tracked = nodeLogFiles.track!(path)
  t.after(() => tracked.close())
  await tracked.rotated(path)
  rmSync(path)
  writeFileSync(path, lines(4, 4))
  assert.equal((await tracked.rotated(path)).length, 1)
  const now = performance.now.bind(performance)
  t.mock.method(performance, 'now', () => now() + 5 * 60_000)
  await until(async () => (await tracked.rotated(path)).length === 0)
})
