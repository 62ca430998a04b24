// Runs Java's clients and librdkafka with their default settings, and sums up what they experience.
//
// Both programs take the brokers, a name for the run, and the ZooKeeper servers. They print one line for each
// event: "CLIENT RESULT BEGAN ENDED PARTITION VALUE", with times in milliseconds since 1970.
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { shortLived } from '../../../packages/test-support/src/java.ts'
import { until } from '../../../packages/test-support/src/until.ts'
import { classpath, program } from '../peers.ts'
import { pathOf, Worker } from '../programs.ts'
import type { ThreeMachines } from '../site/three-machines.ts'

const producers = ['java-acks-1', 'java-acks-all', 'librdkafka-acks-1', 'librdkafka-acks-all']
const kafkaClients = [...producers, 'consumer', 'transactions-0', 'transactions-1', 'transactions-2']
/** Longer than every request timeout of these clients. */
const recoveryMs = 70_000
/** The fault's aftermath, such as a late election, belongs to the measurement. */
const aftermathMs = 6_000

interface ClientEvent {
  readonly client: string
  readonly result: string
  readonly beganMs: number
  readonly endedMs: number
  readonly partition: number
  readonly value: string
}

export interface Experience {
  /** The acknowledged writes that are not in the log. */
  readonly lost: readonly ClientEvent[]
  readonly failedWrites: number
  readonly failedTransactions: number
  readonly longestWriteMs: number
  readonly disconnections: number
  readonly expiredSessions: number
  /** The clients that did not recover, each with the last thing that it reported. */
  readonly stuck: readonly string[]
  /** The number of partitions that took writes with acks=all, or delivered records, in the fault's last third. */
  readonly writable: number
  readonly readable: number
  /** The number of transactional producers that committed in the fault's last third. */
  readonly committing: number
}

/** Whether every machine coordinates one of the groups, and one of the transactional producers. */
export async function usesAllCoordinators({ bootstrapServers }: ThreeMachines): Promise<boolean> {
  await using cluster = new Cluster({ bootstrapServers })
  const count = async (type: 'group' | 'transaction', prefix: string) => {
    const found = await Promise.all(
      [0, 1, 2].map(number => cluster.coordinatorOf(type, `${prefix}-${number}`)),
    )
    return new Set(found.map(({ id }) => id)).size
  }
  return (await count('group', 'billing')) === 3 && (await count('transaction', 'transactions')) === 3
}

export class Clients implements AsyncDisposable {
  readonly #cluster: ThreeMachines
  readonly #workers: readonly Worker[]
  readonly #parsed: ClientEvent[] = []

  constructor(cluster: ThreeMachines) {
    this.#cluster = cluster
    const servers = cluster.machines.map(({ host }) => `${host.name}:2181`)
    const args = [cluster.bootstrapServers, `run-${Date.now()}`, servers.join()]
    this.#workers = [
      new Worker('java', [
        ...shortLived,
        '-cp',
        classpath('apache-3.9'),
        pathOf('comparison/Clients.java'),
        ...args,
      ]),
      new Worker(program('python', 'bin', 'python'), [pathOf('comparison/clients.py'), ...args]),
    ]
  }

  get #events(): readonly ClientEvent[] {
    for (const line of this.#workers.flatMap(({ lines }) => lines.splice(0))) {
      const [client = '', result = '', began, ended, partition, value = ''] = line.split(' ')
      this.#parsed.push({
        client,
        result,
        beganMs: Number(began),
        endedMs: Number(ended),
        partition: Number(partition),
        value,
      })
    }
    return this.#parsed
  }

  #idleSince(timeMs: number): string[] {
    const successes = this.#events.filter(({ result, beganMs }) => result === 'ok' && beganMs >= timeMs)
    return kafkaClients.filter(name => !successes.some(({ client }) => client === name))
  }

  #withLastReport(name: string): string {
    return `${name} (${this.#events.findLast(({ client }) => client === name)?.result ?? 'no report'})`
  }

  async untilWorking(): Promise<void> {
    const sinceMs = Date.now() + 1_000
    await until(
      () => this.#idleSince(sinceMs).length === 0,
      () => `${this.#idleSince(sinceMs).map(name => this.#withLastReport(name))} do not work`,
      180_000,
    )
  }

  /** Lets the clients recover from a fault that lasted from `fromMs` to `toMs`, and stops them. */
  async finish(fromMs: number, toMs: number): Promise<Experience> {
    const calmMs = Date.now() + aftermathMs
    while (this.#idleSince(calmMs).length > 0 && Date.now() < calmMs + recoveryMs) await sleep(250)
    const stuck = this.#idleSince(calmMs).map(name => this.#withLastReport(name))
    await Promise.all(this.#workers.map(worker => worker.stop()))
    const events = this.#events.filter(({ endedMs }) => endedMs >= fromMs)
    const matching = (name: RegExp, wanted: string, among: readonly ClientEvent[] = events) =>
      among.filter(({ client, result }) => name.test(client) && result === wanted)
    const lastThird = events.filter(({ endedMs }) => endedMs < toMs && toMs - endedMs < (toMs - fromMs) / 3)
    const partitionsOf = (name: RegExp) =>
      new Set(matching(name, 'ok', lastThird).map(({ partition }) => partition)).size
    const stored = await this.#storedValues()
    return {
      lost: matching(/acks/, 'ok', this.#events).filter(({ value }) => !stored.has(value)),
      failedWrites: matching(/acks/, 'failed').length,
      failedTransactions: matching(/transactions/, 'failed').length,
      longestWriteMs: Math.max(...matching(/acks/, 'ok').map(({ beganMs, endedMs }) => endedMs - beganMs)),
      disconnections: matching(/session/, 'Disconnected').length,
      expiredSessions: matching(/session/, 'Expired').length,
      stuck,
      writable: partitionsOf(/acks-all/),
      readable: partitionsOf(/consumer/),
      committing: new Set(matching(/transactions/, 'ok', lastThird).map(({ client }) => client)).size,
    }
  }

  async #storedValues(): Promise<Set<string>> {
    await using cluster = new Cluster({ bootstrapServers: this.#cluster.bootstrapServers })
    // Once these records are acknowledged, the high watermarks cover all earlier records with acks=1.
    await using producer = new Producer(cluster)
    await producer.send([0, 1, 2].map(partition => ({ topic: 'orders', partition, value: 'end' })))
    const values = new Set<string>()
    for await (const records of readTopics(cluster, [{ topic: 'orders' }], { untilEnd: true }))
      for (const { value } of records) values.add(`${value}`)
    return values
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const worker of this.#workers) await worker[Symbol.asyncDispose]()
  }
}
