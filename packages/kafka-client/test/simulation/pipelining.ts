import { healthyNetwork } from '@vivarium/simulator'
import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { Process } from '../../../test-support/src/simulation/host.ts'
import { type BrokerSite, brokerFaults } from '../../../test-support/src/simulation/site.ts'
import { Admin, type Cluster, Producer, readTopics, TransactionalProducer } from '../../src/index.ts'

export const pipelinedTopic = 'pipelined'
const topic = pipelinedTopic
/** Brokers refuse larger batches, so a few records fill one. */
const maxBatchBytes = 600

/** Records that must be in the log once and in order if they are acknowledged, and at most once otherwise. */
interface Sending {
  readonly values: string[]
  isAcknowledged: boolean
  readonly isTransaction: boolean
}

/**
 * Distant producers write more than a request can hold, so that several batches of a partition are in flight while
 * brokers fail, responses are lost, batches are split or refused, and records time out. Returns the number of
 * written records.
 */
export async function pipeline(site: BrokerSite): Promise<number> {
  const { world } = site
  const { chance } = world
  await start(site.cluster)
  const client = new Process('operator', '10.0.5.1', site).connect()
  const configs = { 'max.message.bytes': `${maxBatchBytes}` }
  await during(
    world,
    'the topic is there',
    new Admin(client).createTopics([{ name: topic, partitions: 1, configs }]),
  )
  const sendings: Sending[] = []
  let count = 0
  let isOver = false
  const recordsOf = (name: string, isTransaction: boolean) => {
    // Batches of equal length can be mistaken for each other if their sequence numbers are reused.
    const values = Array.from({ length: chance.pick([8, 16, 32]) }, () =>
      `${name}:${count++}:`.padEnd(60, '.'),
    )
    const sending = { values, isAcknowledged: false, isTransaction }
    sendings.push(sending)
    return { sending, records: values.map(value => ({ topic, value })) }
  }

  async function write(cluster: Cluster, name: string, deliveryTimeoutMs: number): Promise<void> {
    const producer = new Producer(cluster, { deliveryTimeoutMs })
    const underWay: Promise<unknown>[] = []
    while (!isOver) {
      const { sending, records } = recordsOf(name, false)
      underWay.push(
        producer.send(records).then(
          () => (sending.isAcknowledged = true),
          (error: Error) => {
            if (deliveryTimeoutMs > 10_000) site.problems.push(`good records were refused: ${error.message}`)
            else site.note('records timed out')
          },
        ),
      )
      if (chance.happens(0.05))
        producer.send({ topic, value: 'x'.repeat(maxBatchBytes) }).catch(() => site.note('record refused'))
      await cluster.pause(chance.between(20, 120))
    }
    await Promise.all(underWay)
    producer.stop()
  }

  async function transact(cluster: Cluster, name: string): Promise<void> {
    await using producer = new TransactionalProducer(cluster, { transactionalId: name })
    while (!isOver) {
      const { sending, records } = recordsOf(name, true)
      await producer.transaction(transaction => transaction.send(records))
      sending.isAcknowledged = true
    }
  }

  const [patient, hasty, transactional] = ['patient', 'hasty', 'transactional'].map(
    (name, index) => new Process(name, `10.0.5.${10 + index}`, site),
  )
  const programs = Promise.all([
    write(patient!.connect(), 'patient', 120_000),
    write(hasty!.connect(), 'hasty', chance.between(300, 2_000)),
    transact(transactional!.connect(), 'transactional'),
  ])
  const faults: typeof brokerFaults = {
    ...brokerFaults,
    'answers lost': () => world.network.dropResponsesTo(`10.0.5.${chance.between(10, 12)}`),
    'requests delayed': () =>
      world.network.delayRequestsOf(`10.0.5.${chance.between(10, 12)}`, { rate: 0.1, maxMs: 1_000 }),
    'connections reset': () => {
      world.network.faults = { ...distant, resetRate: 0.01 }
    },
  }
  const distant = { ...healthyNetwork, latencyMs: [5, 15] as [number, number] }
  for (let round = 0; round < 5; round++) {
    world.network.faults = distant
    await world.pass(chance.between(500, 1_500))
    const fault = chance.pick(Object.keys(faults))
    site.trouble(fault)
    faults[fault]!({ site })
    await world.pass(chance.between(50, 1_000))
    site.heal()
  }
  isOver = true
  await site.recover()
  await during(world, 'the programs have ended', programs)

  const written: string[] = []
  async function read(): Promise<void> {
    // The markers of the last transaction follow its commit.
    await client.pause(1_000)
    for await (const records of readTopics(client, [{ topic }], { untilEnd: true }))
      for (const { value } of records) written.push(`${value}`)
  }
  await during(world, 'the records are read', read())
  site.problems.push(...problemsOf(written, sendings))
  return written.length
}

function* problemsOf(written: readonly string[], sendings: readonly Sending[]): Generator<string> {
  const last = new Map<string, number>()
  for (const value of written) {
    const [name, number] = value.split(':') as [string, string]
    if (Number(number) <= (last.get(name) ?? -1)) yield `${name}:${number} is written after ${last.get(name)}`
    last.set(name, Number(number))
  }
  const found = new Set(written)
  for (const { values, isAcknowledged, isTransaction } of sendings) {
    const count = values.filter(value => found.has(value)).length
    if (count < values.length && (isAcknowledged || (isTransaction && count > 0)))
      yield `only ${count} of the ${values.length} records from ${values[0]} are written`
  }
}
