import type { Process } from '../../../test-support/src/simulation/host.ts'
import { avro, schemaRegistry } from '../../src/formats/avro.ts'
import { type Format, json } from '../../src/formats/index.ts'
import {
  type Cluster,
  GroupConsumer,
  JobQueue,
  NonRetriableError,
  type ReceivedRecord,
  TransactionalProducer,
  topic,
} from '../../src/index.ts'

export const names = {
  input: 'requests',
  output: 'responses',
  deadLetters: 'rejects',
  group: 'workers',
} as const
export const loops = ['eachRecord', 'eachBatch', 'eachJob', 'exactlyOnce', 'exactlyOnce in batches'] as const
export type Loop = (typeof loops)[number]
export const closeTimeoutMs = 3_000

/** The error of a callback that throws on purpose. */
export class CallbackError extends Error {}

export interface Job {
  readonly loop: Loop
  /** Null for JSON. */
  readonly registryUrl: string | null
  /** The values that a handler has finished. */
  readonly handled: Set<string>
}

/**
 * Processes the input until the process is asked to stop. A value begins with the way in which it fails, or
 * with "good".
 */
export async function work(process: Process, cluster: Cluster, { loop, registryUrl, handled }: Job) {
  const { site } = process
  const { chance } = site.world
  const format: Format<string> =
    registryUrl === null ? json() : avro(schemaRegistry(registryUrl), 'text', 'string')
  const source = {
    groupId: names.group,
    topics: [topic(names.input, { value: format })],
  } as const
  const options = { deadLetters: names.deadLetters, retryBackoffMs: 20, concurrency: chance.pick([1, 3, 10]) }
  const handle = async ({ value }: ReceivedRecord<unknown, string>) => {
    if (chance.happens(0.3)) await process.pause(chance.between(1, 100))
    if (value!.startsWith('poison')) throw new NonRetriableError('this record is poison')
    handled.add(value!)
  }

  /** Closes on request, which may come before the loop has begun, and waits until the loop should begin. */
  async function closeOnRequest(closable: Pick<JobQueue, 'close'>): Promise<void> {
    void process.stopping.then(() => closable.close({ timeoutMs: closeTimeoutMs }))
    if (loop !== 'eachJob' && chance.happens(0.3)) await process.pause(chance.between(1, 500))
  }

  if (loop === 'eachJob') {
    const queue = new JobQueue(cluster, source)
    await closeOnRequest(queue)
    return queue.eachJob(handle, options)
  }

  const mayThrow = () => {
    if (site.isRecovered || !chance.happens(0.1)) return
    site.note('callback threw')
    throw new CallbackError()
  }
  await using consumer = new GroupConsumer(cluster, {
    ...source,
    ...chance.pick([
      { assignor: 'range' },
      { assignor: 'cooperative-sticky' },
      { protocol: 'consumer' },
    ] as const),
    maxRecords: chance.pick([1, 7, 500]),
    sessionTimeoutMs: 3_000,
    heartbeatMs: 300,
    onAssigned: mayThrow,
    onRevoked: mayThrow,
  })
  await closeOnRequest(consumer)
  const limits = { ...options, retries: chance.pick([0, 0, 2]) }
  const each = (call: typeof handle, more = {}) =>
    loop === 'eachRecord' || loop === 'exactlyOnce'
      ? consumer.eachRecord(call, { ...limits, ...more })
      : consumer.eachBatch(
          async records => {
            for (const record of records) await call(record)
          },
          { ...limits, ...more },
        )
  if (!loop.startsWith('exactlyOnce')) return await each(handle)

  await using producer = new TransactionalProducer(cluster, {
    transactionalId: process.address,
    // A handler of a batch must be able to finish in time.
    transactionTimeoutMs: loop === 'exactlyOnce' ? 3_000 : 60_000,
    compression: chance.pick(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
    lingerMs: chance.pick([0, 5]),
    ...(chance.happens(0.5) && { maxBufferedBytes: 200 }),
  })
  const serialize = (value: string) => {
    if (value.startsWith('unserializable')) throw new Error('this value does not fit the schema')
    return format.serialize(value)
  }
  const output = topic(names.output, { value: { ...format, serialize } })
  const send = (value: string) => {
    if (value.startsWith('oversized'))
      return producer.send({ topic: names.output, value: chance.bytes(5_000) })
    if (value.startsWith('misrouted')) return producer.send({ topic: 'missing', value })
    return producer.send({ topic: output, value })
  }
  await each(
    async record => {
      await handle(record)
      const sent = send(record.value!)
      if (chance.happens(0.5)) await sent
      else sent.catch(() => {})
    },
    { exactlyOnce: producer },
  )
}
