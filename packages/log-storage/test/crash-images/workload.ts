import assert from 'node:assert/strict'
import { buildBatch, encodeStored, endTxnMarker } from '@vivarium/kafka-protocol'
import { Chance } from '@vivarium/simulator'
import { compactInline } from '../../src/compaction/compaction.ts'
import { type LogDirectory, LogError, type PartitionLog, type TopicLogConfig } from '../../src/index.ts'
import { SimulatedDirectory } from '../simulated-directory.ts'
import { ExpectedLog } from './expected-log.ts'

/** Idempotent producers; those from 10 on write in transactions. */
const producerIds = [1, 2, 10, 11]

/**
 * Writes, truncates, deletes and flushes at random, and crashes `crashes` times in the middle of that. After
 * each crash, opens the log again and compares it with what was promised.
 */
export function live(seed: number, crashes = 5): Promise<void> {
  return livesOf(seed, crashes, life => life.untilCrash())
}

/**
 * Like `live`, on a disk that becomes full each time. The process exits, some startups also fail, and then
 * there is room again.
 */
export function liveOnFullDisks(seed: number, times = 3): Promise<void> {
  return livesOf(seed, times, life => life.untilFull())
}

async function livesOf(seed: number, count: number, until: (life: Workload) => Promise<void>): Promise<void> {
  const life = new Workload(seed)
  try {
    for (let i = 0; i < count; i++) await until(life)
  } catch (error) {
    throw new Error(
      `seed ${seed}: ${(error as Error).message}\n${life.trace.slice(-Number(process.env.TRACE ?? 25)).join('\n')}`,
      {
        cause: error,
      },
    )
  }
}

class Workload {
  readonly trace: string[] = []
  readonly #chance: Chance
  readonly #machine: SimulatedDirectory
  readonly #config: Partial<TopicLogConfig>
  #directory!: LogDirectory
  #log!: PartitionLog
  readonly #isCompacted: boolean
  readonly #expected: ExpectedLog
  /** The high watermark at the last compaction. */
  #replicatedOffset = 0
  #epoch = 1
  #timestampMs = 1000
  #value = 0

  constructor(seed: number) {
    this.#chance = new Chance(seed)
    this.#machine = new SimulatedDirectory(seed)
    if (seed % 4 === 3) this.#machine.machine.disk.followWindows()
    this.#isCompacted = this.#chance.happens(0.4)
    this.#machine.maxOpenFiles = this.#chance.pick([1, 3, Number.POSITIVE_INFINITY])
    this.#machine.journalBytes = this.#chance.pick([0, 2_000, 8_000, 1_000_000])
    this.#expected = new ExpectedLog(this.#isCompacted)
    this.#config = {
      segmentBytes: this.#chance.between(300, 2500),
      indexIntervalBytes: this.#chance.pick([0, 100, 400]),
      syncsEachWrite: this.#chance.pick([true, true, true, false, false]),
      retentionBytes: this.#chance.pick([-1, 3000]),
      cleanupPolicy: this.#isCompacted ? ['compact', 'delete'] : ['delete'],
      minCleanableDirtyRatio: 0,
      deleteRetentionMs: 20,
    }
  }

  async untilCrash(): Promise<void> {
    await this.#open()
    const steps = this.#chance.between(1, 80)
    for (let i = 0; i < steps; i++) if (await this.#step()) break
    await this.#end()
  }

  async untilFull(): Promise<void> {
    await this.#open()
    const { machine, world, failures } = this.#machine
    const { faults } = machine.disk
    const steps = this.#chance.between(1, 50)
    const fullAt = this.#chance.between(Math.max(0, steps - 10), steps)
    for (let i = 0; i < steps; i++) {
      faults.isFull = i >= fullAt
      if (await this.#step()) break
    }
    this.#note('the disk is full')
    faults.isFull = true
    if (this.#chance.happens(0.5)) await this.#machine.run(this.#directory.close()).catch(() => {})
    else await world.pass(this.#chance.below(50))
    machine.kill()
    for (let i = this.#chance.below(3); i > 0; i--) {
      const started = await this.#machine.open(this.#config)
      this.#note(started.failure === null ? 'starts' : `does not start: ${started.failure.message}`)
      machine.kill()
    }
    faults.isFull = false
    failures.length = 0
    await this.#open()
    await this.#machine.run(this.#expected.check(this.#log, 'kill'))
    assert.deepEqual(failures, [])
    machine.kill()
  }

  /** On a full disk, every task may fail. */
  #later(task: Promise<unknown>): void {
    task.catch((error: Error) => {
      if (!this.#machine.machine.disk.faults.isFull) throw error
    })
  }

  async #open(): Promise<void> {
    this.#directory = await this.#machine.open(this.#config)
    const known = this.#directory.get('t', 0)
    this.#log = known ?? (await this.#machine.run(this.#directory.create('t', 0)))
  }

  async #end(): Promise<void> {
    const end = this.#chance.pick(['power loss', 'power loss', 'power loss', 'kill', 'stop'] as const)
    let losesPower = end === 'power loss' || (end === 'stop' && this.#chance.happens(0.5))
    this.#note(losesPower ? `${end}, no power` : end)
    assert.deepEqual(this.#machine.failures, [], 'the disk is sound')
    if (end === 'stop') await this.#machine.run(this.#directory.close())
    if (losesPower) this.#machine.machine.losePower()
    else this.#machine.machine.kill()
    if (this.#chance.happens(0.3)) losesPower = (await this.#giveUpStart()) || losesPower
    await this.#open()
    const log = this.#log
    const crash = end === 'stop' ? 'none' : losesPower ? 'power loss' : 'kill'
    await this.#machine.run(this.#expected.check(log, crash))
    this.#note(`opened with ${log.logStartOffset}–${log.logEndOffset}`)
    // The next process may find the unchanged files again.
    this.#machine.machine.kill()
  }

  /** Interrupts a start. Returns whether by a power loss. */
  async #giveUpStart(): Promise<boolean> {
    const { machine, world } = this.#machine
    this.#note('begins to start')
    this.#machine.beginToOpen(this.#config).catch(() => {})
    await world.pass(this.#chance.below(20))
    const losesPower = this.#chance.happens(0.5)
    this.#note(losesPower ? 'loses power' : 'is killed')
    if (losesPower) machine.losePower()
    else machine.kill()
    return losesPower
  }

  #note(event: string): void {
    this.trace.push(`${this.#machine.world.nowMs.toFixed(1)} ${event}`)
  }

  /** Does one action. Returns whether the machine must crash now, in the middle of it. */
  async #step(): Promise<boolean> {
    const dice = this.#chance.below(100)
    if (this.#isCompacted && this.#chance.happens(0.1)) await this.#compact()
    else if (dice < 70) this.#append()
    else if (dice < 76) this.#flush()
    else if (dice < 80) this.#checkpoint()
    else if (dice < 84) this.#delete()
    else if (dice < 88) this.#retain()
    else if (dice < 93) return this.#cut()
    else if (dice < 95) this.#epoch++
    else await this.#machine.world.pass(this.#chance.between(1, 20))
    if (this.#chance.happens(0.3)) await this.#machine.world.pass(this.#chance.below(3))
    this.#expected.startOffset = this.#log.logStartOffset
    return false
  }

  #append(): void {
    const log = this.#log
    const asFollower = this.#chance.happens(0.3)
    const count = asFollower ? this.#chance.between(1, 4) : 1
    const pieces: Buffer[] = []
    let baseOffset = log.logEndOffset
    for (let i = 0; i < count; i++) {
      const built = asFollower || this.#chance.happens(0.5) ? this.#plain(baseOffset) : this.#ofProducer()
      pieces.push(built)
      baseOffset += built.readInt32BE(23) + 1
    }
    const bytes = Buffer.concat(pieces)
    try {
      if (asFollower) log.appendAsFollower(bytes)
      else log.appendAsLeader(bytes, this.#epoch, bytes[22]! & 32 ? 'coordinator' : 'client')
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      return
    }
    const expected = this.#expected
    expected.append(bytes)
    this.#note(`appended up to ${log.logEndOffset}`)
    const { endOffset, cuts } = expected
    const isSynced = log.config.syncsEachWrite
    const written = log.written().then(() => {
      if (cuts !== expected.cuts) return
      expected.writtenOffset = Math.max(expected.writtenOffset, endOffset)
      if (isSynced) expected.durableOffset = Math.max(expected.durableOffset, endOffset)
    })
    this.#later(written)
  }

  #plain(baseOffset: number): Buffer {
    return this.#batch({ baseOffset, partitionLeaderEpoch: this.#epoch })
  }

  #batch(options: Partial<Parameters<typeof buildBatch>[0]>): Buffer {
    const timestampMs = this.#nextMs()
    const records = Array.from({ length: this.#chance.between(1, 4) }, (_, i) => {
      const value = Buffer.from(`${this.#value++}`.padEnd(this.#chance.between(1, 60), '.'))
      if (!this.#isCompacted) return { key: null, value, timestampMs: timestampMs + i }
      const isTombstone = this.#chance.happens(0.2)
      return {
        key: Buffer.from(`${this.#chance.below(12)}`),
        value: isTombstone ? null : value,
        timestampMs: timestampMs + i,
      }
    })
    return buildBatch({ records, ...options })
  }

  /** Returns a timestamp that is usually later than the last one. */
  #nextMs(): number {
    this.#timestampMs += this.#chance.between(-3, 10)
    return this.#timestampMs
  }

  #ofProducer(): Buffer {
    const producerId = this.#chance.pick(producerIds)
    const isTransactional = producerId >= 10
    const own = this.#expected.batches.filter(({ bytes }) => Number(bytes.readBigInt64BE(43)) === producerId)
    if (isTransactional && this.#chance.happens(0.3)) {
      const key = Buffer.alloc(4)
      key.writeInt16BE(this.#chance.below(2), 2)
      const value = encodeStored(endTxnMarker, 0, { coordinatorEpoch: 1 })
      return buildBatch({
        records: [{ key, value, timestampMs: this.#nextMs() }],
        producerId,
        producerEpoch: 0,
        isTransactional,
        isControl: true,
      })
    }
    const last = own.findLast(({ bytes }) => (bytes[22]! & 32) === 0)
    const baseSequence = last === undefined ? 0 : last.bytes.readInt32BE(53) + last.bytes.readInt32BE(23) + 1
    if (isTransactional) this.#log.producers.admitTransaction(producerId, 0)
    return this.#batch({ producerId, producerEpoch: 0, baseSequence, isTransactional })
  }

  #flush(): void {
    const expected = this.#expected
    const { endOffset, cuts } = expected
    this.#note(`flushes ${endOffset}`)
    const flushed = this.#log.flush().then(() => {
      if (expected.cuts === cuts) expected.durableOffset = Math.max(expected.durableOffset, endOffset)
    })
    this.#later(flushed)
  }

  #checkpoint(): void {
    const { logStartOffset } = this.#log
    const expected = this.#expected
    const { cuts } = expected
    const saved = this.#directory.checkpoint().then(() => {
      if (cuts !== expected.cuts || this.#directory.failure !== null) return
      expected.savedStartOffset = Math.max(expected.savedStartOffset, logStartOffset)
    })
    this.#later(saved)
  }

  #retain(): void {
    const { logEndOffset, config } = this.#log
    this.#log.highWatermark = this.#chance.between(0, logEndOffset)
    // Sometimes every record expires, so that only an empty segment is left.
    if (this.#chance.happens(0.2)) {
      this.#log.highWatermark = logEndOffset
      this.#log.config = { ...config, retentionBytes: 0 }
    }
    this.#log.retain()
    this.#log.config = config
  }

  #delete(): void {
    const { logStartOffset, logEndOffset } = this.#log
    const offset = this.#chance.between(logStartOffset, logEndOffset)
    this.#note(`deletes before ${offset}`)
    const expected = this.#expected
    const { cuts } = expected
    const deleted = this.#log.deleteRecordsBefore(offset).then(() => {
      if (cuts === expected.cuts) expected.savedStartOffset = Math.max(expected.savedStartOffset, offset)
    })
    this.#later(deleted)
  }

  async #compact(): Promise<void> {
    this.#note('compacts')
    this.#log.highWatermark = this.#log.logEndOffset
    this.#replicatedOffset = this.#log.logEndOffset
    const { disk, clock } = this.#machine.doors
    const budget = { mapBytes: 24 * 50, mapLoadFactor: 0.9, bufferBytes: 512, bytesPerSecond: 1e9 }
    const log = this.#log
    log
      .flush()
      .then(() => log.compact(compactInline(disk, clock), budget, new AbortController().signal))
      .then(() => this.#note('has compacted'))
      // A truncation or deletion may remove segments while compaction reads them.
      .catch((error: Error) => this.#note(`did not compact: ${error.message}`))
    await this.#machine.world.pass(this.#chance.below(80))
  }

  async #cut(): Promise<boolean> {
    const { logStartOffset, logEndOffset } = this.#log
    // Records below the high watermark are never truncated, and compaction relies on that.
    const least = Math.min(Math.max(logStartOffset, this.#replicatedOffset), logEndOffset)
    const offset = this.#chance.between(least, logEndOffset)
    this.#note(`cuts at ${offset}`)
    // Completes earlier promises first, as a follower does before it follows another leader.
    this.#expected.beginCut(offset)
    let isDone = false
    const cut = this.#log.truncateTo(offset).then(() => {
      isDone = true
    })
    // The directory reports a failed truncation.
    cut.catch(() => {})
    const limitMs = this.#chance.happens(0.3) ? this.#chance.below(10) : 10_000
    await this.#machine.world.until('', limitMs, () => isDone).catch(() => {})
    if (isDone) this.#expected.cut = null
    return !isDone
  }
}
