import { execFileSync } from 'node:child_process'
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { BatchCursor } from '@vivarium/kafka-protocol'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { crc32c } from '../../../bytes/src/crc32c.ts'
import { longTimeouts } from '../../../test-support/src/long-timeouts.ts'
import type { Places } from './transcript.ts'

/**
 * Everything that transcripts refer to: a fresh cluster of three brokers, and files that Apache's servers
 * wrote.
 */
export class Surroundings implements AsyncDisposable {
  readonly places: Places
  readonly #cluster: TestCluster
  readonly #folder: string

  private constructor(cluster: TestCluster, folder: string) {
    this.#cluster = cluster
    this.#folder = folder
    this.places = { BROKERS: cluster.bootstrapServers.join(','), DIR: folder }
  }

  static async create(): Promise<Surroundings> {
    const folder = mkdtempSync(join(tmpdir(), 'transcripts-'))
    makeKafkaFiles(join(folder, 'kafka'))
    makeZooKeeperFiles(folder)
    return new Surroundings(await startCluster({ brokers: 3, brokerSettings: longTimeouts }), folder)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.stop()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

function fixture(path: string): string {
  return fileURLToPath(new URL(`../../../${path}`, import.meta.url))
}

function makeKafkaFiles(folder: string): void {
  mkdirSync(folder)
  const data = fixture('log-storage/test/fixtures/apache-3.9-kafka-data.tar.gz')
  execFileSync('tar', ['xzf', data, '-C', folder])
  const first = '00000000000000000000'
  // The logs of the fixture are too short for index entries, so two copies get some: one with correct
  // entries, one with wrong ones.
  for (const [name, error] of [
    ['indexed-0', 0],
    ['wrong-0', 1],
  ] as const) {
    cpSync(join(folder, 'orders-0'), join(folder, name), { recursive: true })
    const file = (ending: string) => join(folder, name, `${first}.${ending}`)
    const index: Buffer[] = []
    const timeIndex: Buffer[] = []
    const batch = new BatchCursor(readFileSync(file('log')))
    while (batch.next()) {
      if (batch.baseOffset % 16 !== 0) continue
      index.push(numbers([4, batch.lastOffset + error], [4, batch.start]))
      timeIndex.push(numbers([8, batch.maxTimestampMs + error], [4, batch.lastOffset]))
    }
    writeFileSync(file('index'), Buffer.concat(index))
    writeFileSync(file('timeindex'), Buffer.concat(timeIndex))
  }
  writeFileSync(join(folder, 'indexed-0', '00000000000000000007.snapshot'), producerSnapshot())
}

/** A snapshot with one producer, which has an open transaction. */
function producerSnapshot(): Buffer {
  const producer = numbers(
    [8, 1000],
    [2, 3],
    [4, 7],
    [8, 41],
    [4, 2],
    [8, 1_700_000_000_000],
    [4, 5],
    [8, 39],
  )
  const content = Buffer.concat([numbers([4, 1]), producer])
  return Buffer.concat([numbers([2, 1], [4, crc32c(content)]), content])
}

/** Encodes numbers of 2, 4 or 8 bytes. */
function numbers(...fields: readonly (readonly [size: number, value: number])[]): Buffer {
  return Buffer.concat(
    fields.map(([size, value]) => {
      const bytes = Buffer.alloc(8)
      bytes.writeBigInt64BE(BigInt(value))
      return bytes.subarray(8 - size)
    }),
  )
}

function makeZooKeeperFiles(folder: string): void {
  const data = join(folder, 'zookeeper', 'version-2')
  mkdirSync(data, { recursive: true })
  const whole = gunzipSync(
    readFileSync(fixture('zookeeper-server/test/fixtures/apache-3.9-log.100000001.gz')),
  )
  // The whole log would make a long transcript.
  const { log, thirdAt } = firstTransactions(whole, 12)
  writeFileSync(join(data, 'log.100000001'), log)
  const damaged = Buffer.from(log)
  damaged.writeUInt8(damaged[thirdAt + 60]! ^ 1, thirdAt + 60)
  writeFileSync(join(data, 'log.damaged'), damaged)
  const snapshot = fixture('zookeeper-server/test/fixtures/apache-3.9-snapshot.0')
  copyFileSync(snapshot, join(data, 'snapshot.0'))
  const old = join(folder, 'old', 'version-2')
  mkdirSync(old, { recursive: true })
  for (const zxid of ['0', '5', '10', '20', '30']) copyFileSync(snapshot, join(old, `snapshot.${zxid}`))
  for (const zxid of ['1', '6', '11', '21', '31']) writeFileSync(join(old, `log.${zxid}`), log)
}

function firstTransactions(log: Buffer, count: number): { log: Buffer; thirdAt: number } {
  const starts = [16]
  while (starts.length <= count) starts.push(starts.at(-1)! + 13 + log.readInt32BE(starts.at(-1)! + 8))
  return { log: log.subarray(0, starts.at(-1)), thirdAt: starts[2]! }
}
