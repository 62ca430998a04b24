import { Admin, type Cluster, KafkaError, type OutgoingRecord, Producer } from '@vivarium/kafka-client'
import type { Chance } from '@vivarium/simulator'
import type { Process, Program } from '../../../test-support/src/simulation/host.ts'
import { app, type GlobalTable, json, text, topic } from '../../src/index.ts'
import { changing, grace, none, type Query, queries, type Trade } from './batch-queries.ts'
import { detours } from './detours.ts'
import { tableQueries } from './table-queries.ts'
import { type Demand, type Results, readingInto, senderOf, type Workload } from './workload.ts'

const products = ['tea', 'tea', 'tea', 'jam', 'oil', 'rye']
/** The application filters this product out. */
const ignored = 'air'
/** The product of the devices with wrong clocks. */
const misdated = 'fog'
const hourMs = 3_600_000
const allQueries = { ...queries, ...tableQueries }
/** A record of this size fits into a topic, but two copies of it do not. */
const largeBytes = 600_000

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
const labels = topic('labels', { value: text })
const answers = topic('answers', { value: json<number>() })

interface Expected {
  readonly allowed: readonly number[]
  readonly query: Query
  /** The results of records from the future may still be to come. */
  readonly isOptional: boolean
}

interface Place {
  readonly topic: string
  readonly partition: number
}

/**
 * Compares random queries, behind random detours, with their batch results. The application starts on a backlog whose partitions
 * differ in size and in the period that they cover. All input is within the promise of watermarks, so no
 * record may be lost, although some come from wrong clocks, or go to partitions that are added meanwhile.
 */
export class BatchModel implements Workload {
  readonly topics: Workload['topics']
  readonly hasWrongClocks: boolean
  readonly untilEnd: boolean
  readonly #chance: Chance
  readonly #names: readonly string[]
  readonly #detours: readonly (readonly string[])[]
  readonly #growsAt: number
  readonly #isCalm: boolean
  readonly #places: Place[]
  readonly #trades = new Map<string, Trade[]>([
    [sales.name, []],
    [refunds.name, []],
  ])
  readonly #results: Results = new Map([[answers.name, []]])
  readonly reading = readingInto(this.#results)
  acknowledged = 0
  /** The next instance's version. Results have the number of `resets` in their keys. Null if it never changes. */
  readonly version: { hasJoin: boolean; isLonger: boolean; resets: number } | null
  #newestMs = 0
  #round = 0
  #largeRecordsLeft: number
  #expected: ReadonlyMap<string, Expected> | null = null

  /** With `untilEnd`, all input is a backlog, whose order is random unless a query depends on it. */
  constructor(chance: Chance, isCalm: boolean, { untilEnd = false, hasQuota = false } = {}) {
    this.untilEnd = untilEnd
    this.#isCalm = isCalm
    this.#chance = chance
    this.#names = [...new Set([1, 2].map(() => process.env.QUERY ?? chance.pick(Object.keys(allQueries))))]
    this.#largeRecordsLeft = chance.happens(0.2) && !hasQuota ? 2 : 0
    this.#detours = [1, 2].map(() =>
      Array.from({ length: chance.between(0, 2) }, () => chance.pick(Object.keys(detours))),
    )
    this.hasWrongClocks = chance.happens(0.5)
    this.#growsAt = chance.happens(0.3) ? chance.between(1, 20) : -1
    this.version =
      chance.happens(0.4) && !untilEnd ? { hasJoin: chance.happens(0.7), isLonger: false, resets: 0 } : null
    const inputs = [sales, refunds].map(({ name }) => ({ name, partitions: chance.between(1, 3) }))
    this.topics = [...inputs, ...[labels, answers].map(({ name }) => ({ name, partitions: 1 }))]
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
    let table: GlobalTable<string, string> | undefined
    // Records that take different ways through the repartitions lose the order of their source partition.
    const keepsOrder = this.#names.some(name => name in tableQueries)
    const lookups = {
      labels: () => (table ??= application.globalTable(labels)),
      spread: ({ id, partition }: Trade) => (keepsOrder ? partition : id),
    }
    const [left, right] = [checked, refunded].map((trades, side) =>
      this.#detours[side]!.reduce(
        (all, name, i) => detours[name]!(all, `detour-${side}-${i}`, lookups),
        trades,
      ),
    )
    for (const [name, query] of this.#queries)
      query
        .stream(left!, right!)
        .keyBy((_, key) => `${name}: ${key}`)
        .to(answers)
    return application
  }

  get #queries(): [name: string, query: Query][] {
    const { version } = this
    const drawn = this.#names.map((name): [string, Query] => [
      `${version?.resets ?? 0} ${name}`,
      allQueries[name]!,
    ])
    return version === null ? drawn : [...drawn, [`${version.resets} changing`, changing(version)]]
  }

  get hasSales(): boolean {
    return this.#trades.get(sales.name)!.some(({ product }) => product !== misdated)
  }

  get closesWhenIdle(): boolean {
    return this.#names.includes('idle sessions')
  }

  get summary(): string {
    return JSON.stringify([this.#names, this.#detours, this.hasWrongClocks, this.#growsAt, this.version])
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
      const maxStepMs = chance.pick([1, 10, 50, 300])
      let timeMs = firstMs + chance.pick([0, 0, 2_000])
      const records = Array.from({ length: chance.pick([0, 5, 60, 120]) }, () => {
        timeMs += chance.between(0, maxStepMs)
        return this.#record(place, chance.pick(offered), timeMs)
      })
      const isUnsorted = this.untilEnd && this.#names.every(name => name in queries)
      const ordered = isUnsorted ? chance.shuffled(records) : records
      await producer.send(this.#withWrongClock(ordered, process, cluster))
    }
  }

  /** Writes to some of the partitions. At the end, one record in each topic must close all windows. */
  readonly writing: Program = async process => {
    if (this.untilEnd) return
    const chance = this.#chance
    await using cluster = process.connect()
    await using producer = new Producer(cluster, { deliveryTimeoutMs: Number.POSITIVE_INFINITY })
    const send = senderOf(process, cluster, producer)
    const busy = this.#places.map(() => chance.pick(this.#places))
    for (let round = 0; !process.isStopping; round++) {
      this.#round++
      if (round === this.#growsAt) busy.push(await this.#addPartition(process, cluster))
      const timeMs = this.#newestMs + chance.between(0, chance.pick([30, 500]))
      const records = [1, 2, 3].map(() => this.#record(chance.pick(busy), chance.pick(products), timeMs))
      await send(this.#withWrongClock(records, process, cluster))
      await process.pause(chance.between(1, 400))
    }
    // A program that closes its windows with records from the future.
    if (this.#isCalm && this.hasWrongClocks) {
      process.site.note('closed from the future')
      const places = [sales, refunds].map(({ name }) => ({ topic: name, partition: 0 }))
      await send(places.map(place => this.#misdated(place, cluster, 48 * hourMs)))
      return
    }
    const endMs = this.#newestMs + 10_000
    await send(
      [sales, refunds].map(({ name }) => this.#record({ topic: name, partition: 0 }, ignored, endMs)),
    )
  }

  async #addPartition(process: Process, cluster: Cluster): Promise<Place> {
    const { name } = this.#chance.pick([sales, refunds])
    const place = { topic: name, partition: this.#places.filter(({ topic }) => topic === name).length }
    const isThere = async () => ((await cluster.refresh([name]))[0]?.partitions.length ?? 0) > place.partition
    for (;;) {
      try {
        if (await isThere()) break
        await new Admin(cluster).createPartitions(name, place.partition + 1)
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
      }
      await process.pause(100)
    }
    process.site.note('partition added')
    return place
  }

  /** Sometimes puts a record from the future before another. Without that other, a fault would be silence. */
  #withWrongClock(records: OutgoingRecord[], process: Process, cluster: Cluster): OutgoingRecord[] {
    const chance = this.#chance
    if (!this.hasWrongClocks || records.length === 0 || !chance.happens(0.3)) return records
    process.site.note('wrong clock')
    const at = chance.below(records.length)
    const { topic, partition } = records[at]!
    return records.toSpliced(
      at,
      0,
      this.#misdated({ topic, partition: partition! }, cluster, chance.pick([1, 24]) * hourMs),
    )
  }

  #misdated(place: Place, cluster: Cluster, aheadMs: number): OutgoingRecord {
    const newestMs = this.#newestMs
    const record = this.#record(place, misdated, Math.floor(cluster.clock.wallMs()) + aheadMs)
    this.#newestMs = newestMs
    return record
  }

  /** Returns a record that is at most the grace period older than `latestMs`. */
  #record(place: Place, product: string, latestMs: number): OutgoingRecord {
    const chance = this.#chance
    const timeMs = latestMs - chance.pick([0, grace, chance.between(0, grace)])
    const euros = chance.between(1, 9)
    const { partition } = place
    const trade = {
      id: this.acknowledged++,
      product,
      timeMs,
      partition,
      round: this.#round,
      cents: 100 * euros,
    }
    const isLarge = this.#largeRecordsLeft > 0 && chance.happens(0.02)
    if (isLarge) this.#largeRecordsLeft--
    this.#newestMs = Math.max(this.#newestMs, latestMs)
    if (product !== ignored) this.#trades.get(place.topic)!.push(trade)
    return {
      ...place,
      key: `${trade.id}`,
      value: JSON.stringify({ ...trade, cents: euros, ...(isLarge && { padding: 'x'.repeat(largeBytes) }) }),
      timestampMs: timeMs,
    }
  }

  /** Describes the differences from the batch results. Call it only after all input is written. */
  mistakes(demand: Demand): string[] {
    this.#expected ??= new Map(this.#queries.flatMap(([name, query]) => this.#resultsOf(name, query)))
    const expected = this.#expected
    const current = this.#results
      .get(answers.name)!
      .filter(({ key }) => key.startsWith(`${this.version?.resets ?? 0} `))
    const twinNames = this.#queries.flatMap(([name, { hasTwins }]) => (hasTwins ? `${name}: ` : []))
    const isTwin = (key: string) => twinNames.some(name => key.startsWith(name))
    const found = Map.groupBy(
      current.filter(({ key }) => !key.includes(misdated) && !(isTwin(key) && key.endsWith(' joined'))),
      ({ key }) => key,
    )
    const unequal = demand === 'exact' ? unequalTwins(current.filter(({ key }) => isTwin(key))) : []
    const wrong = [...new Set([...expected.keys(), ...found.keys()])].flatMap(key => {
      const right = expected.get(key)
      const values = (found.get(key) ?? []).map(({ value }) => value)
      return isRight(values, right, demand)
        ? []
        : [`${key}: [${values}] instead of ${right?.allowed.join(' or ') ?? 'nothing'}`]
    })
    return [...unequal, ...wrong]
  }

  #resultsOf(name: string, query: Query): [string, Expected][] {
    const all = [sales, refunds].map(({ name }) => this.#trades.get(name)!) as [Trade[], Trade[]]
    const [sold, refunded] = all.map(trades => trades.filter(({ product }) => product !== misdated))
    const required = new Map(query.batch(sold!, refunded!))
    return query
      .batch(...all)
      .map(([key, value]) => [
        `${name}: ${key}`,
        { allowed: [value].flat(), query, isOptional: !required.has(key) },
      ])
  }
}

function isRight(values: readonly number[], right: Expected | undefined, demand: Demand): boolean {
  if (right === undefined) return demand === 'complete'
  // A wrong clock gives its own records no order, and a window of such records alone may close twice.
  if (right.isOptional) return true
  if (demand === 'complete')
    return right.query.needsOrder === true || values.some(value => value >= right.allowed[0]!)
  const { isTable, mayOmit } = right.query
  if (values.length === 0) return Boolean(isTable || mayOmit) && right.allowed.includes(none)
  return (isTable || values.length === 1) && right.allowed.includes(values.at(-1)!)
}

/** Checks that a table ends with the same rows whether or not something joins it. */
function unequalTwins(results: readonly { key: string; value: number }[]): string[] {
  const last = new Map(results.map(({ key, value }) => [key, value]))
  return [...new Set(last.keys().map(key => key.replace(/ \w+$/, '')))].flatMap(key => {
    const [plain, joined] = [last.get(`${key} plain`), last.get(`${key} joined`)]
    return plain === joined ? [] : `${key}: ${joined} in a table that is joined, and otherwise ${plain}`
  })
}
