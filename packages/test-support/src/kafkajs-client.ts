import { Kafka, logLevel } from 'kafkajs'

// Helpers for kafkajs, an independent client.

const timeoutMs = 90_000

function connect(brokers: readonly string[]): Kafka {
  return new Kafka({
    clientId: 'test',
    brokers: [...brokers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 30, maxRetryTime: 500 },
  })
}

/** Writes records with acks=all, one at a time, until it is stopped. */
export class RecordWriter implements AsyncDisposable {
  /** The acknowledged records. */
  readonly acknowledged: Set<string>
  readonly #producer
  readonly #done: Promise<void>
  #isStopped = false

  constructor(brokers: readonly string[], topic: string, acknowledged = new Set<string>()) {
    this.acknowledged = acknowledged
    this.#producer = connect(brokers).producer()
    this.#done = this.#write(topic)
  }

  async #write(topic: string): Promise<void> {
    await this.#producer.connect()
    for (let i = 0; !this.#isStopped; i++) {
      const value = `${process.hrtime.bigint()}-${i}`
      try {
        await this.#producer.send({ topic, acks: -1, messages: [{ value }] })
        this.acknowledged.add(value)
      } catch {
        // Without an acknowledgement, the record may or may not have been written.
      }
    }
  }

  async stop(): Promise<void> {
    if (this.#isStopped) return
    this.#isStopped = true
    await this.#producer.disconnect()
    await this.#done
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}

let groups = 0

/**
 * Reads a topic from its beginning as a new group, until `isEnough` returns true. Rejects after a timeout.
 */
export async function readTopic(
  brokers: readonly string[],
  topic: string,
  isEnough: (values: readonly string[]) => boolean,
): Promise<readonly string[]> {
  const values: string[] = []
  // Use a short fetch wait. A kafkajs consumer disconnects only after its last fetch has returned, which
  // takes 5 s by default.
  const consumer = connect(brokers).consumer({
    groupId: `kafkajs-${process.pid}-${++groups}`,
    maxWaitTimeInMs: 200,
  })
  await consumer.connect()
  try {
    await consumer.subscribe({ topic, fromBeginning: true })
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`timed out reading ${topic} after ${values.length} records`)),
        timeoutMs,
      )
      consumer.on(consumer.events.CRASH, ({ payload }) => {
        if (!payload.restart) reject(payload.error)
      })
      const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => {
        values.push(message.value!.toString())
        if (!isEnough(values)) return
        clearTimeout(timer)
        resolve()
      }
      consumer.run({ eachMessage }).catch(reject)
    })
  } finally {
    await consumer.disconnect()
  }
  return values
}

/** Reads a topic until it has returned all these values. Rejects after a timeout. */
export async function readValues(
  brokers: readonly string[],
  topic: string,
  values: ReadonlySet<string>,
): Promise<void> {
  const unread = new Set(values)
  await readTopic(brokers, topic, read => {
    unread.delete(read.at(-1)!)
    return unread.size === 0
  })
}
