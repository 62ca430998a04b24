import { type OutgoingRecord, Producer } from '@vivarium/kafka-client'
import type { Chance } from '@vivarium/simulator'
import type { Program } from '../../../test-support/src/simulation/host.ts'
import { app, json, topic } from '../../src/index.ts'
import { grace, queries, type Row, type Trade } from './batch-queries.ts'
import { type Demand, type Results, readingInto, senderOf, type Workload } from './workload.ts'

const products = ['tea', 'tea', 'tea', 'jam', 'oil', 'rye']
/** The application filters this product out. */
const ignored = 'air'

/** Prices are written in euros. The schema converts them, which must happen only once. */
const tradeFormat = json<Trade>({
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: read => ({ value: { ...(read as Trade), cents: (read as Trade).cents * 100 } }),
  },
})
const sales = topic('sales', { value: tradeFormat })
const refunds = topic('refunds', { value: tradeFormat })
const answers = topic('answers', { value: json<number>() })

interface Place {
  readonly topic: string
  readonly partition: number
}

/**
 * Compares two random queries with their batch results. The application starts on a backlog whose partitions
 * differ in size and in the period that they cover. All input is within the promise of watermarks, so no
 * record may be lost.
 */
export class BatchModel implements Workload {
  readonly topics: Workload['topics']
  readonly #chance: Chance
  readonly #names: readonly string[]
  readonly #places: readonly Place[]
  readonly #trades = new Map<string, Trade[]>([
    [sales.name, []],
    [refunds.name, []],
  ])
  readonly #results: Results = new Map([[answers.name, []]])
  readonly reading = readingInto(this.#results)
  acknowledged = 0
  #newestMs = 0
  #expected: ReadonlyMap<string, number> | null = null

  constructor(chance: Chance) {
    this.#chance = chance
    this.#names = [...new Set([1, 2].map(() => chance.pick(Object.keys(queries))))]
    const inputs = [sales, refunds].map(({ name }) => ({ name, partitions: chance.between(1, 3) }))
    this.topics = [...inputs, { name: answers.name, partitions: 1 }]
    this.#places = inputs.flatMap(({ name, partitions }) =>
      Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition })),
    )
  }

  readonly build: Workload['build'] = (check, circuitBreaker) => {
    const application = app('shop')
    const read = (from: typeof sales) => application.stream(from).filter(({ product }) => product !== ignored)
    const [sold, refunded] = [read(sales), read(refunds)]
    const options = { concurrency: 8, retries: 0, timeout: 300, circuitBreaker }
    const checked = check === null ? sold : sold.mapValuesAsync(sale => check().then(() => sale), options)
    for (const name of this.#names)
      queries[name]!.stream(checked, refunded)
        .keyBy((_, key) => `${name}: ${key}`)
        .to(answers)
    return application
  }

  /** Fills one partition after the other. Some stay empty, and some have only records that are filtered out. */
  readonly filling: Program = async process => {
    const chance = this.#chance
    await using cluster = process.connect()
    await using producer = new Producer(cluster)
    const firstMs = Math.floor(cluster.clock.wallMs()) - 3_600_000
    this.#newestMs = firstMs
    for (const place of this.#places) {
      const offered = chance.happens(0.15) ? [ignored] : products
      const maxStepMs = chance.pick([10, 50, 300])
      let timeMs = firstMs + chance.pick([0, 0, 2_000])
      const records = Array.from({ length: chance.pick([0, 5, 60, 120]) }, () => {
        timeMs += chance.between(0, maxStepMs)
        return this.#record(place, chance.pick(offered), timeMs)
      })
      await producer.send(records)
    }
  }

  /** Writes to some of the partitions. At the end, one record in each topic must close all windows. */
  readonly writing: Program = async process => {
    const chance = this.#chance
    await using cluster = process.connect()
    await using producer = new Producer(cluster, { deliveryTimeoutMs: Number.POSITIVE_INFINITY })
    const send = senderOf(process, cluster, producer)
    const busy = this.#places.map(() => chance.pick(this.#places))
    while (!process.isStopping) {
      const timeMs = this.#newestMs + chance.between(0, chance.pick([30, 500]))
      await send([1, 2, 3].map(() => this.#record(chance.pick(busy), chance.pick(products), timeMs)))
      await process.pause(chance.between(1, 400))
    }
    const endMs = this.#newestMs + 10_000
    await send(
      [sales, refunds].map(({ name }) => this.#record({ topic: name, partition: 0 }, ignored, endMs)),
    )
  }

  /** Returns a record that is at most the grace period older than `latestMs`. */
  #record(place: Place, product: string, latestMs: number): OutgoingRecord {
    const chance = this.#chance
    const timeMs = latestMs - chance.pick([0, grace, chance.between(0, grace)])
    const euros = chance.between(1, 9)
    const trade = { id: this.acknowledged++, product, timeMs, cents: 100 * euros }
    this.#newestMs = Math.max(this.#newestMs, latestMs)
    if (product !== ignored) this.#trades.get(place.topic)!.push(trade)
    return {
      ...place,
      key: `${trade.id}`,
      value: JSON.stringify({ ...trade, cents: euros }),
      timestampMs: timeMs,
    }
  }

  /** Describes the differences from the batch results. Call it only after all input is written. */
  mistakes(demand: Demand): string[] {
    this.#expected ??= new Map(
      this.#names.flatMap(name =>
        queries[name]!.batch(this.#trades.get(sales.name)!, this.#trades.get(refunds.name)!).map(
          ([key, value]): Row => [`${name}: ${key}`, value],
        ),
      ),
    )
    const expected = this.#expected
    const found = Map.groupBy(this.#results.get(answers.name)!, ({ key }) => key)
    return [...new Set([...expected.keys(), ...found.keys()])].flatMap(key => {
      const right = expected.get(key)
      const values = (found.get(key) ?? []).map(({ value }) => value)
      const isRight =
        demand === 'exact'
          ? values.length === 1 && values[0] === right
          : values.some(value => value >= (right ?? 0))
      return isRight ? [] : [`${key}: [${values}] instead of ${right ?? 'nothing'}`]
    })
  }
}
