import assert from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { metadata } from '@vivarium/kafka-protocol'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { BrokerChannels } from '../../../../packages/broker/src/cluster/broker-channels.ts'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess, until } from '../../brokers.ts'
import { classpath, program, without } from '../../peers.ts'
import { pathOf, Worker } from '../../programs.ts'

// Clients of six libraries, with their default settings, write and read while brokers restart.
// `RESTARTS=20 npm run interop -- restarts` repeats each kind of restart five times.

const restarts = Number(process.env.RESTARTS ?? 4)
const brokerCount = 3
const timeoutMs = 30_000

/** Error messages of the libraries for a missing topic. */
const unknownTopic = /unknown[ _]?topic|topic .*not (found|available)|does not host this topic/i

/** Runs a client. Its log counts as output, because it may contain the error that a topic is unknown. */
function client(file: string, ...args: string[]): (...more: string[]) => Worker {
  return (...more) => new Worker('sh', ['-c', 'exec "$0" "$@" 2>&1', file, ...args, ...more])
}

const python = (library: string) =>
  client(program('python', 'bin', 'python'), pathOf('restarts/client.py'), library)

const clients: Readonly<Record<string, (...args: string[]) => Worker>> = {
  'kafka-client': client(process.execPath, pathOf('restarts/client.ts')),
  'confluent-kafka': python('confluent-kafka'),
  aiokafka: python('aiokafka'),
  'franz-go': client(program('go', 'franz')),
  'kafka-go': client(program('go', 'segmentio')),
  java: client(
    'java',
    ...shortLived,
    '-Xmx256m',
    `-Dlog4j.configuration=file:${pathOf('log4j.properties')}`,
    ...['-cp', classpath('apache-3.9'), pathOf('restarts/Client.java')],
  ),
}

const ways: Readonly<
  Record<string, (brokers: readonly BrokerProcess[], one: BrokerProcess) => Promise<unknown>>
> = {
  'in order': async (_, one) => {
    await one.stop()
    await one.startOurs()
  },
  killed: async (_, one) => {
    await one.kill()
    await one.startOurs()
  },
  'all at once': async brokers => {
    await Promise.all(brokers.map(broker => broker.kill()))
    await Promise.all(brokers.map(broker => broker.startOurs()))
  },
  'on an empty disk': async (_, one) => {
    await one.kill()
    await rm(one.logDir, { recursive: true })
    await one.startOurs()
  },
}

/** A client that writes numbers to its own topic, and reads them. */
class Witness implements AsyncDisposable {
  readonly #name: string
  readonly #worker: Worker
  /** Acknowledged numbers, in order. */
  readonly #written: string[] = []
  readonly #read = new Set<string>()
  readonly #otherLines: string[] = []
  #heard = 0

  constructor(name: string, addresses: string) {
    this.#name = name
    this.#worker = clients[name]!(addresses, name)
  }

  #listen(): void {
    const news = this.#worker.lines.slice(this.#heard)
    this.#heard += news.length
    for (const line of news) {
      const [word, number] = line.split(' ') as [string, string]
      if (word === 'wrote') this.#written.push(number)
      else if (word === 'read') this.#read.add(number)
      else this.#otherLines.push(line)
    }
  }

  #until(what: string, isSo: () => boolean): Promise<void> {
    const complain = (problem: string) => {
      const counts = `wrote ${this.#written.length}, read ${this.#read.size}`
      return `${this.#name} (${counts}) ${problem}:\n${this.#otherLines.slice(-30).join('\n')}`
    }
    return until(
      () => {
        const { hasEnded } = this.#worker
        this.#listen()
        if (hasEnded) throw new Error(complain('has ended'))
        return isSo()
      },
      () => complain(`does not ${what}`),
    )
  }

  /**
   * Resolves when numbers are acknowledged again. They only need to be consumed by the end of the test,
   * because kafka-go may pause for 30 s, a whole session.
   */
  async goOn(): Promise<void> {
    this.#listen()
    // Numbers that were already sent are acknowledged first.
    const next = this.#written.length + 20
    await this.#until('go on', () => this.#written.length > next)
  }

  /** Stops writing, and checks the errors and the read numbers. */
  async finish(): Promise<void> {
    this.#worker.tell('flush')
    await this.#until('end its writing', () => this.#otherLines.includes('flushed'))
    await this.#until('read all that it wrote', () => this.#written.every(number => this.#read.has(number)))
    const complaints = this.#otherLines.filter(line => unknownTopic.test(line))
    assert.deepEqual(complaints, [], this.#name)
    await this.#worker.stop()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#worker[Symbol.asyncDispose]()
  }
}

/**
 * Whether every broker reports that all brokers are up and all replicas in sync. A restarted broker may first
 * report the state without itself.
 */
async function isWhole(channels: BrokerChannels, brokers: readonly BrokerProcess[]): Promise<boolean> {
  const answers = await Promise.allSettled(
    brokers.map(({ address }) => {
      const [host, port] = address.split(':') as [string, string]
      return channels.requestTo({ host, port: Number(port) }, metadata, 12, { topics: null }, { timeoutMs })
    }),
  )
  return answers.every(answer => {
    // A broker closes the connection if it does not learn the state of the cluster for a long time.
    if (answer.status === 'rejected') return false
    const isrs = answer.value.topics.flatMap(({ partitions }) => partitions.map(({ isrNodes }) => isrNodes))
    return [answer.value.brokers, ...isrs].every(({ length }) => length === brokers.length)
  })
}

test(`clients of six libraries survive ${restarts} restarts of brokers, and read every acknowledged number`, {
  skip: without('python', 'go', 'apache-3.9'),
}, async () => {
  await using parts = new AsyncDisposableStack()
  const ensemble = parts.use(await Processes.configure(1))
  ensemble.start(1)
  await until(
    async () => (await ensemble.mode(1)) !== null,
    () => ensemble.output(1),
  )
  const brokers: BrokerProcess[] = []
  for (let id = 0; id < brokerCount; id++) {
    const settings = ['offsets.topic.replication.factor=3', 'offsets.topic.num.partitions=5']
    brokers.push(parts.use(await BrokerProcess.configure(id, `127.0.0.1:${ensemble.port(1)}`, settings)))
  }
  await Promise.all(brokers.map(broker => broker.startOurs()))
  const addresses = brokers.map(({ address }) => address).join()
  const names = Object.keys(clients)
  await using cluster = new Cluster({ bootstrapServers: addresses })
  await new Admin(cluster).createTopics(
    names.map(name => ({ name, partitions: 3, replicationFactor: brokerCount })),
  )
  const channels = new BrokerChannels({ network: nodeNetwork, clock: nodeClock }, 'test', () => null)
  parts.defer(() => channels.close())

  const witnesses = names.map(name => parts.use(new Witness(name, addresses)))
  await Promise.all(witnesses.map(witness => witness.goOn()))
  for (let round = 0; round < restarts; round++) {
    const way = Object.keys(ways)[round % Object.keys(ways).length]!
    await ways[way]!(brokers, brokers[round % brokerCount]!)
    // Otherwise the next restart may take down the last replica of a record.
    await until(
      () => isWhole(channels, brokers),
      () => `replicas are not in sync after a restart ${way}`,
    )
    await Promise.all(witnesses.map(witness => witness.goOn()))
  }
  await Promise.all(witnesses.map(witness => witness.finish()))
})
