// Brokers and instances of an application are killed at random while records arrive, or an instance is paused
// for longer than its session timeout. With exactly once every count must be written once and in order, as
// without faults; with at least once no record may be lost. `KILLS=20 npm run interop -- streams-faults`
// causes 20 faults; each run prints the longest time in which no order of a customer was counted.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { Chance } from '@vivarium/simulator'
import { int64 } from '@vivarium/streams'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess, until } from '../../brokers.ts'
import { without } from '../../peers.ts'
import { pathOf } from '../../programs.ts'

const kills = Number(process.env.KILLS ?? 2)
const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 1e6))
const customers = 20
const ordersPerSecond = 200
const frozenMs = 9_000

/** An instance that is started again after it was killed. */
class Instance {
  readonly #args: readonly string[]
  #child: ChildProcess
  output = ''

  constructor(...args: readonly string[]) {
    this.#args = args
    this.#child = this.#start()
  }

  #start(): ChildProcess {
    const child = spawn(process.execPath, [pathOf('programs/streams-counting.ts'), ...this.#args])
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text: Buffer) => {
        this.output = (this.output + text).slice(-5_000)
      })
    return child
  }

  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return
    const exit = once(this.#child, 'exit')
    this.#child.kill(signal)
    await exit
  }

  kill(): Promise<void> {
    return this.end('SIGKILL')
  }

  /** Stops the process until the others have taken its tasks, as a debugger or a sleeping laptop does. */
  async freeze(): Promise<void> {
    this.#child.kill('SIGSTOP')
    await delay(frozenMs)
    this.#child.kill('SIGCONT')
  }

  start(): void {
    this.#child = this.#start()
  }
}

/** The counts written for a customer, with their times. */
interface Counted {
  counts: number[]
  atMs: number[]
}

async function countsByCustomer(cluster: Cluster): Promise<Map<string, Counted>> {
  const found = new Map<string, Counted>()
  const options = { untilEnd: true, isReadCommitted: true }
  for await (const records of readTopics(cluster, [{ topic: 'counts', last: Infinity }], options))
    for (const { key, value, timestampMs } of records) {
      const customer = found.get(`${key}`) ?? { counts: [], atMs: [] }
      found.set(`${key}`, customer)
      customer.counts.push(int64.deserialize(value!, 0, 8))
      customer.atMs.push(timestampMs)
    }
  return found
}

/** Sends orders of all customers until it is stopped. Returns how many each has. */
async function sendOrders(producer: Producer, signal: AbortSignal): Promise<number> {
  let rounds = 0
  const sent: Promise<unknown>[] = []
  for (; !signal.aborted; rounds++) {
    const orders = Array.from({ length: customers }, (_, i) => ({ topic: 'orders', value: `c${i}` }))
    sent.push(producer.send(orders))
    await delay((1_000 * customers) / ordersPerSecond)
  }
  await Promise.all(sent)
  return rounds
}

const scenarios = [
  { guarantee: 'exactly-once', kind: 'Apache' },
  { guarantee: 'exactly-once', kind: 'our' },
  { guarantee: 'at-least-once', kind: 'our' },
] as const

for (const { guarantee, kind } of scenarios) {
  test(`${guarantee} holds while instances and ${kind} brokers are killed`, {
    skip: kind === 'Apache' && without('apache-3.9'),
  }, async t => {
    t.diagnostic(`SEED=${seed}`)
    const chance = new Chance(seed)
    await using zookeeper = await Processes.configure(1)
    zookeeper.start(1)
    await using stack = new AsyncDisposableStack()
    const zookeeperConnect = `127.0.0.1:${zookeeper.clientPorts[0]}`
    const brokers: BrokerProcess[] = []
    for (const id of [0, 1, 2]) {
      const more = [
        'offsets.topic.replication.factor=3',
        'transaction.state.log.replication.factor=3',
        'transaction.state.log.min.isr=2',
        'transaction.state.log.num.partitions=1',
        'default.replication.factor=3',
        'min.insync.replicas=2',
      ]
      brokers.push(stack.use(await BrokerProcess.configure(id, zookeeperConnect, more)))
    }
    const start = (broker: BrokerProcess) => (kind === 'our' ? broker.startOurs() : broker.startApache())
    await Promise.all(brokers.map(start))
    const bootstrapServers = brokers.map(({ address }) => address).join(',')
    await using cluster = new Cluster({ bootstrapServers })
    await new Admin(cluster).createTopics([
      { name: 'orders', partitions: 4, replicationFactor: 3 },
      {
        name: 'counts',
        partitions: 2,
        replicationFactor: 3,
        configs: { 'message.timestamp.type': 'LogAppendTime' },
      },
    ])
    const folders = await Promise.all([1, 2].map(() => mkdtemp(join(tmpdir(), 'streams-'))))
    // Instances on one machine share a folder by default.
    const isShared = chance.happens(0.5)
    const instances = folders.map(
      folder => new Instance(bootstrapServers, guarantee, isShared ? folders[0]! : folder),
    )
    const producer = new Producer(cluster)
    const stopping = new AbortController()
    try {
      const sending = sendOrders(producer, stopping.signal)
      for (let kill = 0; kill < kills; kill++) {
        await delay(chance.between(8_000, 11_000))
        const victim = chance.pick<Instance | BrokerProcess>(chance.happens(0.5) ? brokers : instances)
        if (victim instanceof Instance && chance.happens(0.4)) {
          await victim.freeze()
          continue
        }
        await victim.kill()
        await delay(chance.below(2_000))
        if (victim instanceof Instance) victim.start()
        else await start(victim)
      }
      stopping.abort()
      const expected = await sending
      let found = new Map<string, Counted>()
      await until(
        async () => {
          found = await countsByCustomer(cluster)
          return (
            found.size === customers &&
            [...found.values()].every(({ counts }) => Math.max(...counts) >= expected)
          )
        },
        () => `${found.size} customers\n${instances.map(({ output }) => output).join('\n---\n')}`,
      )
      const pausesMs = [...found.values()].flatMap(({ atMs }) => atMs.slice(1).map((ms, i) => ms - atMs[i]!))
      const longestMs = pausesMs.reduce((a, b) => Math.max(a, b))
      t.diagnostic(`${expected} orders of each customer; longest pause ${longestMs / 1_000} s`)
      if (guarantee === 'at-least-once') return
      const faultless = Array.from({ length: expected }, (_, i) => i + 1)
      for (const [customer, { counts }] of found) assert.deepEqual(counts, faultless, customer)
    } finally {
      stopping.abort()
      await producer.close()
      for (const instance of instances) await instance.end('SIGTERM')
      for (const folder of folders) await rm(folder, { recursive: true, force: true })
    }
  })
}
