// The surroundings of an incident: a monitored cluster, and real clients that keep using it.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Admin } from '@vivarium/kafka-client'
import kafkajs, { type KafkaConfig } from 'kafkajs'
import { shortLived } from '../../../packages/test-support/src/java.ts'
import { ServerProcess } from '../../../packages/test-support/src/server-process.ts'
import { classpath } from '../peers.ts'

export type Pausable = { signal(name: 'SIGSTOP' | 'SIGCONT'): unknown }

export interface IncidentTarget {
  isApache: boolean
  admin: Admin
  bootstrapServers: string[]
  zookeeper: string
  /** The dashboard, and the REST API of Kafka Connect. */
  origin: string
  connect: string
  folder: string
  /** A client to which the ACLs apply. */
  restricted: { principal: string; config: Partial<KafkaConfig> }
  brokers: Pausable[]
  servers: Pausable[]
  registry?: Pausable & { url: string }
}

const recentMs = 5_000

/** Repeats a request four times a second, and remembers how it went. */
export class SteadyClient implements Disposable {
  /** The name of Kafka's last error, or else the error's message. */
  lastError = ''
  #successes: number[] = []
  #isStopped = false

  constructor(request: () => Promise<unknown>) {
    void this.#run(request)
  }

  /** Whether it has recently reached at least a fifth of its usual rate. */
  isServed = (): boolean => this.#successes.filter(ms => Date.now() - ms < recentMs).length >= 4

  async #run(request: () => Promise<unknown>): Promise<void> {
    while (!this.#isStopped) {
      const paced = delay(250)
      await request().then(
        () => this.#successes.push(Date.now()),
        error => {
          this.lastError = error.type ?? error.cause?.type ?? error.message
        },
      )
      await paced
    }
  }

  [Symbol.dispose](): void {
    this.#isStopped = true
  }
}

export function kafkaOf(
  { bootstrapServers }: IncidentTarget,
  clientId: string,
  config: Partial<KafkaConfig> = {},
) {
  return new kafkajs.Kafka({
    brokers: bootstrapServers,
    clientId,
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 10_000,
    ...config,
  })
}

/** Creates a topic, and keeps writing JSON to each of its partitions with kafkajs, as `<topic>-writer`. */
export async function startWriter(
  site: IncidentTarget,
  parts: AsyncDisposableStack,
  topic: string,
  { partitions = 3, bytes = 500, config = {} as Partial<KafkaConfig> } = {},
): Promise<SteadyClient> {
  await site.admin.createTopics([{ name: topic, partitions, replicationFactor: site.brokers.length }])
  const producer = kafkaOf(site, `${topic}-writer`, config).producer({
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  })
  await producer.connect()
  parts.defer(() => producer.disconnect())
  const value = JSON.stringify('x'.repeat(bytes))
  const messages = Array.from({ length: partitions }, (_, partition) => ({ partition, value }))
  return parts.use(new SteadyClient(() => producer.send({ topic, messages })))
}

export function startConnectWorker(
  parts: AsyncDisposableStack,
  { folder, connect, bootstrapServers }: Pick<IncidentTarget, 'folder' | 'connect' | 'bootstrapServers'>,
): void {
  const file = join(folder, 'worker.properties')
  const settings = [
    `bootstrap.servers=${bootstrapServers}`,
    `listeners=${connect}`,
    `offset.storage.file.filename=${file}.offsets`,
    'key.converter=org.apache.kafka.connect.storage.StringConverter',
    'value.converter=org.apache.kafka.connect.json.JsonConverter',
    'value.converter.schemas.enable=false',
    'offset.flush.interval.ms=1000',
    'plugin.discovery=service_load',
  ]
  writeFileSync(file, settings.join('\n'))
  const java = [...shortLived, '-Xmx256m', '-cp', classpath('kafka-connect')]
  const worker = new ServerProcess('java', [...java, 'org.apache.kafka.connect.cli.ConnectStandalone', file])
  parts.defer(() => worker.stop())
}
