import assert from 'node:assert/strict'
import { shortLived } from '../../../packages/test-support/src/java.ts'
import { until } from '../../../packages/test-support/src/until.ts'
import { classpath, program } from '../peers.ts'
import { pathOf, Worker } from '../programs.ts'

const rate = Number(process.env.RATE ?? 100)

/** Producers of three libraries with their default settings. Each writes `RATE` keyed records/s, and measures their latency. */
export class Load implements AsyncDisposable {
  readonly #workers: Readonly<Record<string, Worker>>

  constructor(bootstrapServers: string, topic: string) {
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
      'kafka-client': new Worker(process.execPath, [
        '--conditions=source',
        pathOf('load/writer.ts'),
        ...args,
      ]),
    }
  }

  /** Waits until each client has new results of at least `seconds`, and describes them. Fails if a write has failed. */
  async take(seconds = 0): Promise<string> {
    const workers = Object.entries(this.#workers)
    await until(
      () => workers.every(([, { lines }]) => lines.length > seconds * rate),
      () => 'a client does not write',
      180_000,
    )
    const texts = workers.map(([name, worker]) => {
      const lines = worker.lines.splice(0)
      assert.deepEqual(
        lines.filter(line => Number.isNaN(Number(line))),
        [],
        name,
      )
      const sorted = lines.map(Number).sort((a, b) => a - b)
      const quantile = (share: number) => Math.round(sorted[Math.ceil(sorted.length * share) - 1]!)
      return `${name}: ${sorted.length} writes, p99 ${quantile(0.99)} ms, max ${quantile(1)} ms`
    })
    return texts.join('; ')
  }

  /** Waits for the pending writes. */
  async stop(): Promise<void> {
    await Promise.all(Object.values(this.#workers).map(worker => worker.stop()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const worker of Object.values(this.#workers)) await worker[Symbol.asyncDispose]()
  }
}
