import { Admin, type OutgoingRecord, Producer } from '@vivarium/kafka-client'
import type { Chance } from '@vivarium/simulator'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { Process, type Program } from '../../../test-support/src/simulation/host.ts'
import type { BrokerSite } from '../../../test-support/src/simulation/site.ts'
import { app, json, text, topic, tumbling } from '../../src/index.ts'
import { dayMs } from './calendar.ts'
import { type Demand, type Results, readingInto, senderOf, type Workload } from './workload.ts'

const hourMs = 3_600_000
const hits = topic('hits', { value: text })
const customers = topic('customers', { value: text })
const answers = topic('answers', { value: json<number>() })
const services = ['shop', 'mail', 'billing']
const customerCount = 20

/** With these settings of the brokers and of a topic, compaction follows within seconds. */
export const promptCleaning = {
  'log.cleaner.backoff.ms': 200,
  'log.cleaner.dedupe.buffer.size': 2_000_000,
  'log.initial.task.delay.ms': 500,
}
export const promptlyCompacted = {
  'cleanup.policy': 'compact',
  'segment.ms': '1000',
  'min.cleanable.dirty.ratio': '0',
}

/** Lets three days pass, in which compaction removes a topic's tombstones. `write` must add a record to each partition. */
export async function expireTombstones({ world }: BrokerSite, write: () => Promise<unknown>): Promise<void> {
  for (const days of [0, 1.5, 1.5]) {
    world.skipCalendar(days * dayMs)
    await world.pass(2_000)
    await write()
    await world.pass(5_000)
  }
}

/**
 * Counts the log files of several hosts by the hour, with default options. The files are loaded one after another, and
 * later lines are up to three days old. Beside that, a table loses rows while the application is stopped for days.
 */
export class OldData implements Workload {
  readonly topics: Workload['topics']
  readonly #chance: Chance
  readonly #results: Results = new Map([[answers.name, []]])
  readonly #expected = new Map<string, number>()
  readonly reading = readingInto(this.#results)
  acknowledged = 0
  #firstMs = 0

  constructor(chance: Chance) {
    this.#chance = chance
    this.topics = [
      { name: hits.name, partitions: chance.between(1, 3) },
      { name: customers.name, partitions: 1 },
      { name: answers.name, partitions: 1 },
    ]
  }

  readonly build: Workload['build'] = () => {
    const application = app('shop')
    application
      .stream(hits)
      .groupBy(service => service)
      .window(tumbling('1h'))
      .count('hourly')
      .toStream()
      .keyBy((_, { key, start }) => `${key} ${start}`)
      .to(answers)
    application
      .table(customers)
      .toStream()
      .map((row, id) => [`customer ${id}`, row === null ? 0 : 1])
      .to(answers)
    return application
  }

  readonly filling: Program = async process => {
    await using cluster = process.connect()
    await using producer = new Producer(cluster)
    await new Admin(cluster).alterConfigs({ type: 'topic', name: customers.name }, promptlyCompacted)
    this.#firstMs = Math.floor(cluster.clock.wallMs()) - 3 * dayMs
    for (const host of ['web-1', 'web-2', 'web-3'])
      await producer.send(Array.from({ length: 70 }, (_, hour) => this.#hit(host, hour)))
    await producer.send(Array.from({ length: customerCount }, (_, id) => this.#customer(id, 'Oslo')))
  }

  readonly writing: Program = async process => {
    await using cluster = process.connect()
    await using producer = new Producer(cluster, { deliveryTimeoutMs: Number.POSITIVE_INFINITY })
    const send = senderOf(process, cluster, producer)
    while (!process.isStopping) {
      await send([this.#hit(`web-${this.#chance.below(3)}`, this.#chance.below(70))])
      await process.pause(this.#chance.between(1, 400))
    }
  }

  /** Deletes some customers, and lets their tombstones expire. Call it while nothing else runs. */
  async outlastTombstones(site: BrokerSite): Promise<void> {
    const cluster = new Process('clerk', '10.0.5.24', site).connect()
    const producer = new Producer(cluster)
    const send = (records: OutgoingRecord[]) => during(site.world, 'the write', producer.send(records))
    site.note('tombstones expired')
    await send(Array.from({ length: 8 }, () => this.#customer(this.#chance.below(customerCount), null)))
    await expireTombstones(site, () => send([this.#customer(customerCount, 'Rome')]))
    await during(site.world, 'the clerk has left', cluster.close())
  }

  #hit(host: string, hour: number): OutgoingRecord {
    const service = this.#chance.pick(services)
    const timestampMs = this.#firstMs + hour * hourMs + this.#chance.below(hourMs)
    const key = `${service} ${timestampMs - (timestampMs % hourMs)}`
    this.#expected.set(key, (this.#expected.get(key) ?? 0) + 1)
    this.acknowledged++
    return { topic: hits.name, key: host, value: service, timestampMs }
  }

  #customer(id: number, town: string | null): OutgoingRecord {
    this.#expected.set(`customer ${id}`, town === null ? 0 : 1)
    return { topic: customers.name, key: `${id}`, value: town }
  }

  mistakes(demand: Demand): string[] {
    const last = new Map(this.#results.get(answers.name)!.map(({ key, value }) => [key, value]))
    return [...new Set([...this.#expected.keys(), ...last.keys()])].flatMap(key => {
      const [found, right] = [last.get(key) ?? 0, this.#expected.get(key) ?? 0]
      const mayExceed = demand === 'complete' && !key.startsWith('customer')
      return found === right || (mayExceed && found > right) ? [] : `${key}: ${found} instead of ${right}`
    })
  }
}
