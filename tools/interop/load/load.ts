import assert from 'node:assert/strict'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { shortLived } from '../../../packages/test-support/src/java.ts'
import { until } from '../../../packages/test-support/src/until.ts'
import { classpath, program } from '../peers.ts'
import { pathOf, Worker } from '../programs.ts'

const timeoutMs = 180_000

export const clients = ['Java', 'librdkafka', 'kafka-client'] as const
export type Client = (typeof clients)[number]

interface Write {
  readonly beganMs: number
  readonly latencyMs: number
}

/** The acknowledged writes of one client. Writes to different partitions are acknowledged in any order. */
class Writes {
  /** The writes, indexed by their number. The entry of a pending write is still empty. */
  readonly byNumber: Write[] = []
  /** The latencies that `take` has not described yet. */
  readonly untaken: number[] = []
  #firstPending = 0

  add(number: number, write: Write): void {
    this.byNumber[number] = write
    this.untaken.push(write.latencyMs)
    while (this.byNumber[this.#firstPending] !== undefined) this.#firstPending++
  }

  /** All writes that began before this time are acknowledged. */
  get completeUntilMs(): number {
    return this.byNumber[this.#firstPending - 1]?.beganMs ?? 0
  }
}

/**
 * Producers of three libraries with their default settings. Each writes `rate` keyed records/s, and measures
 * their latency.
 */
export class Load implements AsyncDisposable {
  readonly #workers: Readonly<Record<Client, Worker>>
  readonly #writes = new Map<Client, Writes>()
  readonly #rate: number

  constructor(bootstrapServers: string, topic: string, rate = Number(process.env.RATE ?? 100)) {
    this.#rate = rate
    const args = [bootstrapServers, topic, String(Math.round(1000 / rate))]
    this.#workers = {
      Java: new Worker('java', [
        ...shortLived,
        '-cp',
        classpath('apache-3.9'),
        pathOf('load/Writer.java'),
        ...args,
      ]),
      librdkafka: new Worker(program('python', 'bin', 'python'), [pathOf('load/writer.py'), ...args]),
      'kafka-client': new Worker(process.execPath, [pathOf('load/writer.ts'), ...args]),
    }
  }

  /**
   * Waits until each client has new results of at least `seconds`, and describes them. Fails if a write has
   * failed.
   */
  async take(seconds = 0): Promise<string> {
    await until(
      () => clients.every(client => this.#writesOf(client).untaken.length > seconds * this.#rate),
      () => 'a client does not write',
      timeoutMs,
    )
    const texts = clients.map(client => {
      const sorted = this.#writesOf(client)
        .untaken.splice(0)
        .sort((a, b) => a - b)
      const quantile = (share: number) => Math.round(sorted[Math.ceil(sorted.length * share) - 1]!)
      return `${client}: ${sorted.length} writes, p99 ${quantile(0.99)} ms, max ${quantile(1)} ms`
    })
    return texts.join('; ')
  }

  /**
   * Waits until all writes that a client has begun up to `toMs` are acknowledged. Resolves to the longest
   * latency among the writes that were pending at `fromMs` or began later. Both times are of `Date.now()`.
   */
  async longestWriteMs(client: Client, fromMs: number, toMs: number): Promise<number> {
    await until(
      () => this.#writesOf(client).completeUntilMs > toMs,
      () => `${client} does not resume`,
      timeoutMs,
    )
    const latencies = this.#writesOf(client)
      .byNumber.filter(({ beganMs, latencyMs }) => beganMs <= toMs && beganMs + latencyMs >= fromMs)
      .map(({ latencyMs }) => latencyMs)
    return latencies.reduce((longest, latencyMs) => Math.max(longest, latencyMs), 0)
  }

  #writesOf(client: Client): Writes {
    const writes = getOrInsert(this.#writes, client, () => new Writes())
    for (const line of this.#workers[client].lines.splice(0)) {
      const [number, beganMs, latencyMs] = line.split(' ').map(Number) as [number, number, number]
      assert.ok(!Number.isNaN(number), `${client}: ${line}`)
      writes.add(number, { beganMs, latencyMs })
    }
    return writes
  }

  /** Waits for the pending writes. */
  async stop(): Promise<void> {
    await Promise.all(Object.values(this.#workers).map(worker => worker.stop()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const worker of Object.values(this.#workers)) await worker[Symbol.asyncDispose]()
  }
}
