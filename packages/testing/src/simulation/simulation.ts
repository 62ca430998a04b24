import { Admin, Producer, type Topic } from '@vivarium/kafka-client'
import type { SchemaRegistry } from '@vivarium/kafka-client/internal'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import { KafkaState, type NewTopic } from '../kafka-state.ts'
import {
  type ConsumeOptions,
  consume,
  type DecodedRecord,
  type NewRecord,
  outgoing,
  type StoredRecord,
} from '../records.ts'
import { type Actor, currentActor } from './actor.ts'
import type { HttpHandler } from './http/services.ts'
import { noteSharedFunctions } from './modules/shared-modules.ts'
import { type CallFault, callFaults, checkInteger, checkNames } from './options.ts'
import { paceOf } from './plan.ts'
import { type ModuleOptions, mainOf, type Program } from './programs.ts'
import { Waits } from './waits.ts'
import { type Wrapped, wrap } from './wrap.ts'

interface WaitOptions {
  /** The maximum simulated time to wait, counted from the end of the last fault. Default: 5 minutes. */
  timeoutMs?: number
}

type ReadOptions = Omit<ConsumeOptions, 'timeoutMs'> & WaitOptions

/**
 * Controls one run of a simulated test. Methods that wait, such as `until`, return only after all faults that
 * have begun are over.
 */
export interface Simulation {
  /**
   * Runs a module in simulated processes, into which faults are injected. Each start loads the module and its
   * dependencies afresh, so that their state is lost in a crash.
   *
   * @throws {Error} If a process with this name already exists. Use `instances` to run several copies.
   * @example
   * const main = new URL('./main.ts', import.meta.url)
   * sim.process('billing', { instances: 2, mocks: { './db.ts': database } }, main)
   */
  process(name: string, module: URL | string): void
  // biome-ignore lint/suspicious/noExplicitAny: the exports have no type unless the caller passes `typeof import(…)`
  process<Exports = any>(name: string, options: ModuleOptions<Exports>, module: URL | string): void
  /**
   * Runs a function in simulated processes. Each restart calls the function again, but the modules that the
   * function uses keep their state.
   */
  process(name: string, program: Program): void
  process(name: string, options: { instances?: number }, program: Program): void
  /**
   * Turns an object or function of the test into a remote service. Calls from simulated processes take time
   * and appear in the timeline. A call can be slow, fail, or lose its response, and `faults` selects which of
   * these faults may occur. All calls return promises.
   *
   * @example
   * const saved: string[] = []
   * const database = sim.wrap('database', { save: (id: string) => saved.push(id) })
   */
  wrap<T extends object>(name: string, target: T, options?: { faults?: readonly CallFault[] }): Wrapped<T>
  /**
   * Answers the HTTP requests to an origin, whether programs send them with `fetch` or with node:http. The
   * requests have the latency and the faults of wrapped calls.
   *
   * @throws {TypeError} If `origin` is not a URL, or has a path.
   * @example
   * sim.http('https://payments.example', async request => Response.json(charge(await request.json())))
   */
  http(origin: string, handler: HttpHandler, options?: { faults?: readonly CallFault[] }): void
  /**
   * Stands in for every registry that a program names with `schemaRegistry(url)`, unless `http` answers that address.
   * A format that is declared without a schema needs one here.
   *
   * @example sim.schemas.register('names-value', '"string"')
   */
  readonly schemas: SchemaRegistry
  /**
   * Creates a topic. Does nothing if it exists.
   *
   * @example await sim.createTopic('orders', { partitions: 3 })
   */
  createTopic(name: string, options?: NewTopic): Promise<void>
  /**
   * Writes records, and creates the topic if it does not exist. Some runs write all records at once, and
   * other runs spread them over several seconds. A plain string or buffer is used as a record's value.
   *
   * @example await sim.produce('orders', ['tea', { key: 'anna', value: 'coffee' }])
   */
  produce(topic: string, records: readonly (NewRecord | string | Uint8Array)[]): Promise<void>
  /**
   * Returns all committed records of a topic, ordered by partition and offset.
   *
   * @throws {Error} If fewer than `count` records arrive within `timeoutMs`, or if the topic does not exist
   *   and no `count` is given.
   * @example const invoices = await sim.consume('invoices', { count: 2 })
   */
  consume(topic: string, options?: ReadOptions & { raw?: false }): Promise<StoredRecord[]>
  consume<K, V>(topic: Topic<K, V>, options?: ReadOptions & { raw?: false }): Promise<DecodedRecord<K, V>[]>
  consume(topic: string, options: ReadOptions & { raw: true }): Promise<StoredRecord<Buffer>[]>
  /**
   * Waits until a consumer group has committed all records of its topics, or a share group has acknowledged
   * them.
   *
   * @throws {Error} If that does not happen within `timeoutMs` of simulated time after the last fault.
   * @example await sim.untilCaughtUp('billing')
   */
  untilCaughtUp(group: string, options?: WaitOptions): Promise<void>
  /**
   * Waits until a condition holds.
   *
   * @throws {Error} If that does not happen within `timeoutMs` of simulated time after the last fault.
   * @example await sim.until(() => saved.length >= 2)
   */
  until(condition: () => unknown, options?: WaitOptions): Promise<void>
  /** Lets at least this much simulated time pass. */
  elapse(ms: number): Promise<void>
}

const maxChunks = 10
/** The time that the effects of a commit, such as transaction markers, need to reach all brokers. */
const settleMs = 500
/**
 * After waiting this long, `untilCaughtUp` also checks whether the remaining lag consists only of transaction
 * markers and aborted records. That check fetches records, so it is expensive, and it is rarely needed.
 */
const exactAfterMs = 60_000

function callFaultsOf(method: string, options: { faults?: readonly CallFault[] }): readonly CallFault[] {
  checkNames(`${method}: unknown option`, Object.keys(options), ['faults'])
  const { faults = callFaults } = options
  checkNames(`${method}: unknown fault`, faults, callFaults)
  return faults
}

/** Returns the functions with which the test directs its run. */
export function simulationOf(test: Actor): Simulation {
  const { run } = test
  const waits = new Waits(test)
  const bootstrapServers = run.servers.addresses('kafka')
  const zookeeperConnect = run.servers.addresses('zookeeper').join(',')
  const programs = new Set<string>()
  const topics = new Set<string>()
  let state: KafkaState | undefined
  let producer: Producer | undefined

  const kafka = () => {
    if (bootstrapServers.length === 0) throw new Error('the simulation has no brokers: remove `brokers: 0`')
    state ??= new KafkaState(bootstrapServers, { retryForMs: 120_000, logger: false })
    return state
  }

  const createTopic = (name: string, options: NewTopic = {}) =>
    waits.withoutFaults(async () => {
      await kafka().createTopic(name, options)
      topics.add(name)
    })

  /**
   * Returns the records of a topic. Returns null if the topic does not exist, or if an open transaction hides
   * some records.
   */
  const read = async (source: string | Topic<unknown, unknown>, raw: boolean) => {
    const { cluster } = kafka()
    const topic = typeof source === 'string' ? source : source.name
    const [found] = await cluster.refresh([topic])
    if (found === undefined) return null
    const partitions = found.partitions.map((_, partition) => ({ topic, partition }))
    const written = await offsetsOf(cluster, partitions, 'written')
    const isStable = async () =>
      (await new Admin(cluster).listOffsets(partitions, 'latest', { isReadCommitted: true })).every(
        ({ partition, offset }) => offset >= written.find(end => end.partition === partition)!.offset,
      )
    await waits.poll(isStable, () => `the open transactions in topic ${topic} have ended`)
    return consume(cluster, source, { raw })
  }

  const methods = {
    process(
      name: string,
      ...rest: [Program | URL | string] | [ModuleOptions<unknown>, Program | URL | string]
    ) {
      const [options, program] = rest.length === 1 ? [{}, rest[0]] : rest
      if (typeof name !== 'string' || typeof options !== 'object')
        throw new TypeError(
          'sim.process takes a name, options if any, and the module or function that runs the program',
        )
      const main = mainOf(program, options)
      const { instances = 1 } = options
      checkInteger('sim.process: instances', instances, 1, 100)
      if (programs.has(name)) throw new Error(`there is a process named ${name} already: use \`instances\``)
      programs.add(name)
      run.http.hosts.add(name.toLowerCase())
      if (typeof program === 'function') run.sharesModules = true
      // Packages may wrap Node's functions while they load, so save the functions and restore them after the
      // run. `unshift` makes the earliest saved functions the last to be restored, because only they are sure
      // to be the originals.
      else run.cleanups.unshift(noteSharedFunctions())
      for (let instance = 1; instance <= instances; instance++)
        void run.supervisor.add(name, `${name}#${instance}`, actor =>
          main(actor, { bootstrapServers: [...bootstrapServers], zookeeperConnect, instance }),
        )
    },

    wrap(name: string, target: object, options: { faults?: readonly CallFault[] } = {}) {
      if (typeof name !== 'string' || Object(target) !== target)
        throw new TypeError('sim.wrap takes a name, and an object or a function')
      return wrap(name, target, callFaultsOf('sim.wrap', options))
    },

    http(origin: string, handler: HttpHandler, options: { faults?: readonly CallFault[] } = {}) {
      const url = URL.parse(origin)
      if (url === null || url.href !== `${url.origin}/` || typeof handler !== 'function')
        throw new TypeError(
          "sim.http takes an origin without a path, such as 'https://payments.example', and a function that returns a Response",
        )
      run.http.handlers.set(url.origin, { handler, faults: callFaultsOf('sim.http', options) })
    },

    createTopic,

    async produce(topic: string, records: readonly (NewRecord | string | Uint8Array)[]) {
      if (!topics.has(topic)) await createTopic(topic)
      producer ??= new Producer(kafka().cluster)
      const { produceMs } = paceOf(run.plan)
      const size = produceMs === 0 ? records.length : Math.ceil(records.length / maxChunks)
      for (let at = 0; at < records.length; at += size) {
        if (at > 0) await sleep(test.clock, test.chance.below((2 * produceMs) / maxChunks))
        await producer.send(records.slice(at, at + size).map(record => outgoing(topic, record)))
      }
    },

    async consume(source: string | Topic<unknown, unknown>, options: ReadOptions = {}) {
      const { count = 0, raw = false, timeoutMs } = options
      const topic = typeof source === 'string' ? source : source.name
      let records = null as StoredRecord<unknown>[] | null
      const isEnough = async () => {
        records = await read(source, raw)
        if (records === null && count === 0)
          throw new Error(`topic ${topic} does not exist; pass a count to wait for its records`)
        return records !== null && records.length >= count
      }
      const found = () => (records === null ? 'it does not exist' : `it has ${records.length}`)
      await waits.until(isEnough, () => `topic ${topic} has ${count} records: ${found()}`, timeoutMs)
      return records
    },

    async untilCaughtUp(group: string, { timeoutMs }: WaitOptions = {}) {
      let problem = ''
      const exactFromMs = run.world.nowMs + exactAfterMs
      const isCaughtUp = async () => {
        problem = await kafka().whyBehind(group, run.world.nowMs > exactFromMs)
        // A rebalancing group does not count as caught up: brokers do not report its assignments, so the lag
        // of some partitions may have been missed.
        if (
          problem === '' &&
          /Rebalance$/.test((await new Admin(kafka().cluster).describeConsumerGroups([group]))[0].state)
        )
          problem = 'it is rebalancing'
        return problem === ''
      }
      await waits.until(isCaughtUp, () => `group ${group} has caught up: ${problem}`, timeoutMs, settleMs)
    },

    async until(condition: () => unknown, { timeoutMs }: WaitOptions = {}) {
      if (typeof condition !== 'function') throw new TypeError('sim.until takes a function')
      await waits.until(condition, () => `${condition}`.replace(/\s+/g, ' ').slice(0, 200), timeoutMs)
    },

    async elapse(ms: number) {
      checkInteger('sim.elapse: the time', Math.ceil(ms), 0)
      await waits.elapse(ms)
    },
  }

  const guarded = Object.entries(methods).map(([name, method]) => [
    name,
    (...args: unknown[]) => {
      // Only the test function may call `sim`. A call from outside the run would wait on the wrong clock, and
      // a call from a simulated process would never finish if that process were killed.
      if (currentActor() !== test || test.isOver)
        throw new Error(
          `sim.${name} may be called only by the test function while it runs, not by simulated processes or other code`,
        )
      return (method as (...args: unknown[]) => unknown)(...args)
    },
  ])
  return { ...Object.fromEntries(guarded), schemas: run.schemas }
}
