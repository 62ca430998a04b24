import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import { type BrokerSite, recoveryMs } from '../../../test-support/src/simulation/site.ts'
import { Admin, KafkaError, Producer, type ReceivedRecord, readTopics } from '../../src/index.ts'
import {
  type Access,
  avroText,
  deny,
  FlakyRegistry,
  registryTroubles,
  unknownSchemaId,
  withAcls,
} from '../refusals.ts'
import { CallbackError, closeTimeoutMs, loops, names, work } from './blamed-workers.ts'
import { runToExit } from './exiting.ts'
import { configure } from './site.ts'

export const blamedTopic = names.input
const address = '10.0.5.10'
const retryForMs = 12_000
/** The timeout of `close`, its two more seconds, and two seconds in which a producer aborts its transaction. */
const exitMs = closeTimeoutMs + 4_100

const accesses: readonly Access[] = [
  { resourceType: 'GROUP', resourceName: names.group, operation: 'READ' },
  { resourceType: 'TOPIC', resourceName: names.input, operation: 'READ' },
  { resourceType: 'TOPIC', resourceName: names.input, operation: 'ALL' },
  { resourceType: 'TOPIC', resourceName: names.output, operation: 'WRITE' },
  { resourceType: 'TOPIC', resourceName: names.deadLetters, operation: 'WRITE' },
  { resourceType: 'TRANSACTIONAL_ID', resourceName: address, operation: 'WRITE' },
]

/**
 * A worker with random options processes good and bad records, while the registry or the brokers refuse it
 * briefly or for long, its callbacks throw, and it is asked to stop at random moments. Exactly the bad records
 * must become dead letters, and the worker must exit in time. Returns the number of records.
 */
export async function blame(site: BrokerSite): Promise<number> {
  const { world } = site
  const { chance } = world
  // Each stop or refusal can cost a job one delivery, because a queue cannot return a job for free.
  const settings = { ...withAcls, 'group.share.delivery.count.limit': 10 }
  configure(site, () => Object.entries(settings).map(([key, value]) => `${key}=${value}`))
  await start(site.cluster)
  using registry = new FlakyRegistry()
  const client = new Process('operator', '10.0.5.1', site).connect()
  const admin = new Admin(client)
  const run = <T>(task: Promise<T>) => during(world, 'the operator is done', task)
  const partitions = chance.between(1, 4)
  const configs = { 'max.message.bytes': '2000' }
  await run(
    admin.createTopics([
      { name: names.input, partitions },
      { name: names.output, partitions: 2, configs },
      { name: names.deadLetters, partitions: 1 },
    ]),
  )
  const job = {
    loop: chance.pick(loops),
    registryUrl: chance.happens(0.7) ? registry.url : null,
    handled: new Set<string>(),
  }
  const isExactlyOnce = job.loop.startsWith('exactlyOnce')
  site.note(job.loop)

  const flaws = [
    'poison',
    'undecodable',
    ...(isExactlyOnce ? ['oversized', 'misrouted', 'unserializable'] : []),
  ]
  const values: string[] = []
  const producer = new Producer(client, {
    compression: chance.pick(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
  })
  /** Each call uses a new schema, so that the worker must ask the registry. */
  function write(count: number): Promise<void> {
    const schemaId = 1 + values.length / count
    const records = Array.from({ length: count }, () => {
      const text = `${chance.happens(0.06) ? chance.pick(flaws) : 'good'} ${values.length}`
      values.push(text)
      const isReadable = !text.startsWith('undecodable')
      const value =
        job.registryUrl === null
          ? isReadable
            ? JSON.stringify(text)
            : text
          : avroText(isReadable ? schemaId : unknownSchemaId, text)
      return { topic: names.input, key: text, value }
    })
    return run(producer.send(records))
  }

  let mayFail = false
  let denials = 0
  const program: Program = process =>
    runToExit(process, { retryForMs }, async cluster => {
      let stoppedMs = Number.POSITIVE_INFINITY
      void process.stopping.then(() => (stoppedMs = world.nowMs))
      await work(process, cluster, job).catch(error => {
        site.note('worker failed', `: ${error}`)
        if (!(error instanceof CallbackError) && !(mayFail && error instanceof KafkaError)) throw error
      })
      if (world.nowMs > stoppedMs + exitMs)
        process.blame(`it took ${(world.nowMs - stoppedMs).toFixed()} ms to stop`)
    })
  const worker = new Host('w', address, site, program)

  /** Each starts a trouble, and resolves to a function that ends it. */
  const troubles: Readonly<Record<string, () => Promise<() => Promise<unknown>>>> = {
    'registry refuses': async () => {
      registry.trouble = chance.pick(Object.values(registryTroubles))
      return async () => (registry.trouble = null)
    },
    'ACL missing': () => deny(admin, address, chance.pick(accesses)),
    'worker cut off': async () => {
      world.partition(
        [address],
        site.cluster.brokers.map(({ host }) => host),
        false,
      )
      return async () => site.heal()
    },
  }

  for (let round = chance.between(1, 3); round > 0; round--) {
    if (!worker.isRunning) worker.start()
    await write(30)
    const isSettled = chance.happens(0.6)
    await world.pass(isSettled ? 5_000 : chance.between(1, 600))
    const [name, begin] = chance.pick(Object.entries(troubles))
    const stays = chance.happens(0.25)
    const isStopped = chance.happens(0.5)
    site.note(name, stays ? ' for long' : '')
    // A worker that has run for a while must outlast a short trouble. Denials in quick succession count as one.
    const isDeniedAgain = name === 'ACL missing' && denials++ > 0
    mayFail ||= stays || isStopped || !isSettled || isDeniedAgain
    const end = await run(begin())
    await write(30)
    await world.pass(stays ? chance.between(15_000, 25_000) : chance.between(1, 5_000))
    if (isStopped) {
      site.note('stopped in trouble')
      await ended(site, [worker])
    }
    await run(end())
    await world.pass(1_500)
  }
  site.recoveredMs = world.nowMs

  async function read(topic: string): Promise<ReceivedRecord[]> {
    const all: ReceivedRecord[] = []
    for await (const records of readTopics(client, [{ topic }], { untilEnd: true })) all.push(...records)
    return all
  }
  const textOf = ({ value }: ReceivedRecord) => /good \d+/.exec(`${value}`)![0]
  let [done, dead]: [string[], string[]] = [[], []]
  const isLeft = (value: string) => !done.includes(value) && !dead.includes(value)
  for (const deadlineMs = world.nowMs + 2 * recoveryMs; values.some(isLeft) && world.nowMs < deadlineMs; ) {
    if (!worker.isRunning) worker.start()
    await world.pass(1_000)
    done = isExactlyOnce ? (await run(read(names.output))).map(textOf) : [...job.handled]
    dead = (await run(read(names.deadLetters))).map(({ key }) => `${key}`)
  }
  await ended(site, [worker])
  for (const value of values) {
    if (isLeft(value)) site.problems.push(`${value} is neither done nor a dead letter`)
    if (value.startsWith('good') && dead.includes(value)) site.problems.push(`${value} is a dead letter`)
    if (isExactlyOnce && [...done, ...dead].filter(other => other === value).length > 1)
      site.problems.push(`${value} was written twice`)
  }
  return values.length
}
