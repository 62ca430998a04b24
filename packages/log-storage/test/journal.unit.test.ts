import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { buildBatch } from '@vivarium/kafka-protocol'
import { compactInline } from '../src/compaction/compaction.ts'
import { readLastRun } from '../src/directories/run-mark.ts'
import type { LogDirectory, PartitionLog, TopicLogConfig } from '../src/index.ts'
import { journalNames, sectorBytes } from '../src/journal/journal-format.ts'
import { batch, SimulatedDirectory, valuesFrom } from './simulated-directory.ts'

const synced = { syncsEachWrite: true, segmentBytes: 1_000_000, maxMessageBytes: 1_000_000 }
const segment = '/logs/t-0/00000000000000000000.log'
const [firstFile] = journalNames.map(name => `/logs/${name}`) as [string, string]
const uniqueName = '0'.repeat(32)
const seeds = [1, 2, 3, 4, 5, 6, 7, 8]

/** A directory with a journal, whose logs have each had their first write, the record `first`. */
class Scene extends SimulatedDirectory {
  directory!: LogDirectory
  logs: PartitionLog[] = []
  config: Partial<TopicLogConfig> = synced
  /** The path of each file that was synced or written durably. */
  syncs: string[] = []
  override journalBytes = 1_000_000
  override isScrubbed = true

  async begin(partitions = 1): Promise<this> {
    this.directory = await this.open(this.config)
    this.#countSyncs()
    for (let i = 0; i < partitions; i++) this.logs.push(await this.run(this.directory.create('t', i)))
    await this.writeAll('first')
    await this.world.pass(1_000)
    this.syncs = []
    return this
  }

  #countSyncs(): void {
    const { disk } = this.doors
    const { open } = disk
    disk.open = async (path, mode) => {
      const file = await open(path, mode)
      const counted =
        <A extends unknown[]>(sync: (...args: A) => Promise<void>) =>
        (...args: A) => {
          this.syncs.push(path)
          return sync(...args)
        }
      return { ...file, sync: counted(file.sync), writeDurably: counted(file.writeDurably) }
    }
  }

  get log(): PartitionLog {
    return this.logs[0]!
  }

  /** Writes each value to every log, and waits until it is acknowledged. */
  async writeAll(...values: string[]): Promise<void> {
    for (const value of values) {
      const records = [{ key: Buffer.from('key'), value: Buffer.from(value), timestampMs: 1_000 }]
      for (const log of this.logs) log.appendAsLeader(buildBatch({ records }), 0, 'client')
      await this.run(Promise.all(this.logs.map(log => log.written())))
    }
  }

  /** Starts again, and returns the values of the first log. */
  async restart(): Promise<string[]> {
    this.directory = await this.open(this.config)
    assert.equal(this.directory.failure, null)
    this.logs = [...this.directory.partitions()]
    return (await this.run(valuesFrom(this.log, 0))).map(value => value.replace(/^\d+:/, ''))
  }

  fileAt(path: string): Buffer {
    return this.machine.disk.image().get(path)!
  }

  flipBit(path: string, position: number): void {
    const content = this.fileAt(path)
    content[position]! ^= 1
    this.machine.disk.tamper(path, content)
  }

  lastRun() {
    const { disk } = this.machine.start()
    return this.run(readLastRun({ disk, log: null as never }, '/logs')).finally(() => this.machine.kill())
  }
}

describe('writing', () => {
  test('small writes to a hundred logs share one sync, and survive a power loss', async () => {
    const scene = await new Scene(1).begin(100)
    await scene.writeAll('second')
    assert.deepEqual(scene.syncs, [firstFile])
    scene.machine.losePower()
    assert.deepEqual(await scene.restart(), ['first', 'second'])
    assert.deepEqual(new Set(scene.logs.map(log => log.logEndOffset)), new Set([2]))
    assert.equal(scene.lossCount, 0)
  })

  test('a large write syncs its own segment, and a small write behind it waits for that sync', async () => {
    for (const seed of seeds) {
      const scene = await new Scene(seed).begin()
      scene.machine.disk.faults.latencyMs = [0.05, 20]
      scene.log.appendAsLeader(batch(['x'.repeat(200_000)]), 0, 'client')
      await scene.world.pass(0.01)
      await scene.writeAll('small')
      scene.machine.losePower()
      assert.deepEqual(scene.syncs.toSorted(), [firstFile, segment])
      assert.equal((await scene.restart()).at(-1), 'small')
    }
  })

  test('the recovery point advances only when the segment itself is synced', async () => {
    const scene = await new Scene(1).begin()
    await scene.writeAll('second')
    assert.equal(scene.log.recoveryPoint, 1)
    await scene.run(scene.log.flush())
    assert.equal(scene.log.recoveryPoint, 2)
  })

  test('the journal stays within its size, and its reuse loses nothing', async () => {
    for (const seed of seeds) {
      const scene = new Scene(seed)
      scene.journalBytes = 8_000
      await scene.begin(3)
      const values = Array.from({ length: 60 + seed }, (_, i) => `value ${i}`)
      await scene.writeAll(...values)
      assert.ok(scene.fileAt(firstFile).length < 8_000)
      assert.ok(scene.syncs.filter(path => path === segment).length < values.length / 3)
      scene.machine.losePower()
      assert.deepEqual(await scene.restart(), ['first', ...values])
    }
  })

  test('after a graceful restart, the first writes of all logs share one sync too', async () => {
    const scene = await new Scene(1).begin(50)
    await scene.run(scene.directory.close())
    scene.machine.kill()
    await scene.restart()
    await scene.world.pass(1_000)
    await scene.writeAll('second')
    assert.deepEqual(new Set(scene.logs.map(log => log.recoveryPoint)), new Set([1]))
    scene.machine.losePower()
    assert.deepEqual(await scene.restart(), ['first', 'second'])
  })

  test('on an overloaded disk, the journal grows within its bound, and adds no syncs', async () => {
    const scene = new Scene(1)
    scene.journalBytes = 40_000
    await scene.begin(100)
    Object.assign(scene.machine.disk.faults, { latencyMs: [20, 21], stallRate: 0 })
    const values = Array.from({ length: 40 }, (_, i) => `value ${i}`)
    await scene.writeAll(...values)
    // A file takes a little over two rounds at its usual size. It is released once, with one sync of each log.
    assert.ok(scene.syncs.filter(path => path === segment).length <= values.length / 4)
    assert.ok(scene.fileAt(firstFile).length <= 2 * (4 * 20_000 + 20_000))
    scene.machine.losePower()
    assert.deepEqual(await scene.restart(), ['first', ...values])
  })

  test('a quiet journal keeps no bytes of a deleted log', async () => {
    const scene = new Scene(1)
    scene.journalBytes = 8_000
    await scene.begin()
    await scene.writeAll(...Array(21).fill('secret'))
    await scene.run(scene.directory.delete('t', 0, uniqueName))
    for (let round = 0; round < 3; round++) {
      await scene.run(scene.directory.checkpoint())
      await scene.world.pass(1_000)
    }
    for (const [path, content] of scene.machine.disk.image()) assert.ok(!content.includes('secret'), path)
  })

  test('the journal is released although its log is never idle', async () => {
    const scene = await new Scene(1).begin()
    Object.assign(scene.machine.disk.faults, { latencyMs: [5, 6], stallRate: 0 })
    for (let ms = 0; ms < 500; ms++) {
      scene.log.appendAsLeader(batch(['x']), 0, 'client')
      if (ms === 100) void scene.directory.checkpoint()
      await scene.world.pass(1)
    }
    assert.ok(scene.log.recoveryPoint > 50, `recovery point ${scene.log.recoveryPoint}`)
  })

  test('a failed sync of a segment does not release the journal', async () => {
    for (const seed of seeds) {
      const scene = await new Scene(seed).begin()
      await scene.writeAll('a', 'b')
      scene.machine.disk.faults.syncErrorRate = 1
      await scene.run(scene.directory.checkpoint()).catch(() => {})
      await scene.world.pass(1_000)
      assert.match(scene.failures[0]!.message, /EIO/)
      scene.machine.disk.faults.syncErrorRate = 0
      await scene.run(scene.directory.close())
      scene.machine.losePower()
      assert.deepEqual(await scene.restart(), ['first', 'a', 'b'])
    }
  })

  test('a failed write of the journal acknowledges nothing, and takes the directory offline', async () => {
    const scene = await new Scene(1).begin()
    scene.machine.disk.faults.errorRate = 1
    await assert.rejects(scene.writeAll('a'), /EIO/)
    assert.equal(scene.log.safeOffset, 1)
    assert.notEqual(scene.directory.failure, null)
  })

  test('a graceful shutdown leaves no journal, and nothing that depends on it', async () => {
    const scene = await new Scene(1).begin()
    await scene.writeAll('a', 'b')
    await scene.run(scene.directory.close())
    scene.machine.losePower()
    assert.deepEqual(
      [...scene.machine.disk.image().keys()].filter(path => path.includes('journal')),
      [],
    )
    assert.deepEqual(await scene.restart(), ['first', 'a', 'b'])
  })
})

describe('a replay', () => {
  test('can be interrupted by another power loss at any moment', async () => {
    for (let delayMs = 0; delayMs < 25; delayMs++) {
      const scene = await new Scene(delayMs).begin()
      await scene.writeAll('a', 'b', 'c')
      scene.machine.losePower()
      void scene.beginToOpen(synced)
      await scene.world.pass(delayMs)
      scene.machine.losePower()
      assert.deepEqual(await scene.restart(), ['first', 'a', 'b', 'c'])
      assert.equal(scene.lossCount, 0)
    }
  })

  for (const removed of [journalNames, journalNames.slice(1)])
    test(`reports lost records if somebody has removed ${removed.join(' and ')}`, async () => {
      const scene = await new Scene(1).begin()
      await scene.writeAll('a')
      scene.machine.losePower()
      const { disk } = scene.machine.start()
      for (const name of removed) await scene.run(disk.remove(`/logs/${name}`))
      scene.machine.kill()
      await scene.restart()
      assert.equal(scene.lossCount, 1)
      assert.match(scene.messages.join(), /journal of \/logs is missing/)
    })

  test('does not revive truncated records, and keeps those that were written afterwards', async () => {
    for (const later of [[], ['a longer record']]) {
      const scene = await new Scene(1).begin()
      await scene.writeAll('kept', 'cut', 'cut too')
      await scene.run(scene.log.truncateTo(2))
      await scene.writeAll(...later, ...later)
      scene.machine.losePower()
      assert.deepEqual(await scene.restart(), ['first', 'kept', ...later, ...later])
    }
  })

  test('does not put the records of a deleted log into a new log of the same name', async () => {
    const scene = await new Scene(1).begin()
    await scene.writeAll('deleted')
    await scene.run(scene.directory.delete('t', 0, uniqueName))
    scene.logs = [await scene.run(scene.directory.create('t', 0))]
    await scene.writeAll('fresh')
    scene.machine.losePower()
    assert.deepEqual(await scene.restart(), ['fresh'])
  })

  test('is not needed for a log that was set aside', async () => {
    for (const seed of seeds) {
      const scene = await new Scene(seed).begin()
      await scene.writeAll('a', 'b')
      const content = scene.fileAt(segment)
      const folder = await scene.run(scene.directory.setAside('t', 0, uniqueName))
      scene.machine.losePower()
      assert.deepEqual(scene.fileAt(segment.replace('/logs/t-0', folder!)), content)
    }
  })

  test('does not undo a compaction', async () => {
    const scene = new Scene(1)
    scene.config = { ...synced, segmentBytes: 300, cleanupPolicy: ['compact'], minCleanableDirtyRatio: 0 }
    await scene.begin()
    await scene.writeAll('older', 'newer', 'front', 'after')
    await scene.world.pass(1_000)
    scene.log.highWatermark = scene.log.logEndOffset
    const budget = { mapBytes: 2_400, mapLoadFactor: 0.9, bufferBytes: 512, bytesPerSecond: 1e9 }
    const compact = compactInline(scene.doors.disk, scene.doors.clock)
    await scene.run(scene.log.compact(compact, budget, new AbortController().signal))
    const compacted = scene.fileAt(segment)
    scene.machine.losePower()
    assert.deepEqual(await scene.restart(), ['newer', 'front', 'after'])
    assert.deepEqual(scene.fileAt(segment), compacted)
  })

  test('is left out after a broker without a journal has used the directory', async () => {
    for (const checkpoint of ['recovery-point-offset-checkpoint', 'replication-offset-checkpoint']) {
      const scene = await new Scene(1).begin()
      const truncated = scene.fileAt(segment)
      await scene.writeAll('truncated by the other broker')
      scene.machine.kill()
      scene.machine.disk.tamper(segment, truncated)
      scene.machine.disk.tamper(`/logs/${checkpoint}`, Buffer.from('0\n1\nt 0 1\n'))
      assert.equal(await scene.lastRun(), 'foreign')
      assert.deepEqual(await scene.restart(), ['first'])
      assert.match(scene.messages.join(), /journal of \/logs is discarded/)
    }
  })

  test('overwrites no valid batch, even if the other broker has written no checkpoint', async () => {
    const scene = await new Scene(1).begin()
    const start = scene.fileAt(segment)
    await scene.writeAll('older')
    scene.machine.kill()
    const newer = batch(['newer and longer'], { baseOffset: 1, partitionLeaderEpoch: 1 })
    scene.machine.disk.tamper(segment, Buffer.concat([start, newer]))
    assert.deepEqual(await scene.restart(), ['first', 'newer and longer'])
  })

  test('takes place although a checkpoint file is damaged', async () => {
    const scene = await new Scene(1).begin()
    const start = scene.fileAt(segment)
    await scene.writeAll('a')
    scene.machine.losePower()
    scene.machine.disk.tamper(segment, start)
    scene.machine.disk.tamper('/logs/replication-offset-checkpoint', Buffer.from('garbage'))
    assert.deepEqual(await scene.restart(), ['first', 'a'])
  })

  for (const [part, position, isDamage] of [
    ['the header', 5, true],
    ['the first frame', sectorBytes + 30, true],
    ['a frame in the middle', 2 * sectorBytes + 30, true],
    ['the last frame, which looks like a torn write', 3 * sectorBytes + 30, false],
  ] as const)
    test(`${isDamage ? 'reports' : 'reports no'} lost records after damage to ${part}`, async () => {
      const scene = await new Scene(1).begin()
      await scene.writeAll('a', 'b', 'c')
      scene.machine.kill()
      scene.flipBit(firstFile, position)
      assert.deepEqual(await scene.restart(), ['first', 'a', 'b', 'c'])
      assert.equal(scene.lossCount, isDamage ? 1 : 0)
      assert.equal(/journal of \/logs is damaged/.test(scene.messages.join()), isDamage)
    })
})

describe('the mark of the last run', () => {
  test('says that all logs were synced', async () => {
    const scene = await new Scene(1).begin()
    scene.machine.losePower()
    assert.equal(await scene.lastRun(), 'synced')
  })

  test('changes before a log acknowledges its first record without a sync', async () => {
    for (const seed of seeds) {
      const scene = await new Scene(seed).begin()
      scene.machine.disk.faults.latencyMs = [0.05, 20]
      scene.log.config = { ...scene.log.config, syncsEachWrite: false }
      await scene.writeAll('second')
      scene.machine.losePower()
      const lastRun = await scene.lastRun()
      const values = await scene.restart()
      assert.ok(lastRun === 'unsynced' || values.includes('second'), `seed ${seed}`)
    }
  })

  test('remembers a log that has opted out, whatever its configuration is at the next start', async () => {
    const scene = new Scene(1)
    scene.config = { syncsEachWrite: false }
    await scene.begin()
    scene.machine.losePower()
    assert.equal(await scene.lastRun(), 'unsynced')
    scene.config = synced
    await scene.restart()
    scene.machine.losePower()
    assert.equal(await scene.lastRun(), 'synced')
  })
})

test('a replay does not start the retention of a segment again', async () => {
  const scene = await new Scene(1).begin()
  await scene.writeAll('second')
  const { changedMs } = scene.logs[0]!.segments[0]!
  scene.machine.kill()
  await scene.world.pass(3_600_000)
  const recovered = (await scene.open(synced)).get('t', 0)!.segments[0]!
  assert.ok(Math.abs(recovered.changedMs - changedMs) < 1_000, `${recovered.changedMs - changedMs} ms later`)
})

test('a recovery spends no write on the indexes of the active segment, and a graceful shutdown stores them', async () => {
  const scene = await new Scene(1).begin()
  const values = Array.from({ length: 20 }, (_, i) => `value ${i}`)
  await scene.writeAll(...values)
  const indexBytes = async () =>
    (await scene.run(scene.doors.disk.stat(segment.replace(/log$/, 'index'))))!.sizeBytes
  scene.machine.kill()
  assert.deepEqual(await scene.restart(), ['first', ...values])
  assert.equal(await indexBytes(), 0)
  assert.deepEqual(await scene.run(valuesFrom(scene.log, 20)), ['20:value 19'])
  await scene.run(scene.directory.close())
  assert.ok((await indexBytes()) > 0)
})
