// The steps of docs/guides/leaving.md for a cluster of one broker: Apache Kafka 3.9 takes over the broker's
// directory, migrates the metadata from our ZooKeeper server to KRaft (KIP-866), and is upgraded to Kafka 4.4.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../../../packages/test-support/src/free-ports.ts'
import type { ServerProcess } from '../../../../packages/test-support/src/server-process.ts'
import { accepts, formatStorage, launchBroker, recentOutputOf, untilStarted } from '../../broker-launcher.ts'
import { type BrokerProcess, until } from '../../brokers.ts'

class ApacheServer implements AsyncDisposable {
  readonly file: string
  readonly #port: number
  #process: ServerProcess | null = null

  constructor(file: string, port: number) {
    this.file = file
    this.#port = port
  }

  get output(): string {
    return recentOutputOf(this.#process)
  }

  async restart(peer: 'apache-3.9' | 'apache-4.4', settings: readonly string[]): Promise<void> {
    await this.#process?.stop('SIGTERM')
    writeFileSync(this.file, settings.join('\n'))
    this.#process = launchBroker(peer, this.file)
    await untilStarted(this.#process, peer, () => accepts(this.#port))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process?.stop()
  }
}

/** Replaces our broker with Kafka 4.4 in place. Calls `afterRoll` after each restart of the broker. */
export async function leaveForKafka4(
  ours: BrokerProcess,
  {
    clusterId,
    folder,
    afterRoll,
  }: { clusterId: string; folder: string; afterRoll(step: string): Promise<void> },
): Promise<AsyncDisposable> {
  await using servers = new AsyncDisposableStack()
  const port = await freePort()
  const controller = servers.use(new ApacheServer(join(folder, 'controller.properties'), port))
  const broker = servers.use(
    new ApacheServer(join(folder, 'broker.properties'), Number(ours.address.split(':')[1])),
  )
  const quorum = [
    `controller.quorum.voters=3000@127.0.0.1:${port}`,
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name=PLAINTEXT',
  ]
  const migration = [
    'zookeeper.metadata.migration.enable=true',
    ...ours.settings.filter(line => line.startsWith('zookeeper.')),
  ]
  const ofController = [
    ...quorum,
    'process.roles=controller',
    'node.id=3000',
    `listeners=CONTROLLER://127.0.0.1:${port}`,
    `log.dirs=${join(folder, 'metadata')}`,
  ]
  const kept = ours.settings.filter(line => !/^(zookeeper\.|broker\.id|inter\.broker\.protocol)/.test(line))
  const ofBroker = [...kept, ...quorum, 'process.roles=broker', `node.id=${ours.id}`]

  writeFileSync(controller.file, ofController.join('\n'))
  await formatStorage('apache-3.9', controller.file, { clusterId })
  await controller.restart('apache-3.9', [...ofController, ...migration])
  await ours.stop()
  await broker.restart('apache-3.9', [...ours.settings, ...quorum, ...migration])
  await using zookeeper = ours.openZooKeeper()
  const isMigrated = async () =>
    (await zookeeper.exists('/migration')) !== null &&
    JSON.parse(String((await zookeeper.getData('/migration')).data)).kraft_metadata_offset > 0
  await until(isMigrated, () => `the metadata is not migrated:\n${controller.output}`)
  await afterRoll('Kafka 3.9 with ZooKeeper')

  await broker.restart('apache-3.9', ofBroker)
  await afterRoll('Kafka 3.9 with KRaft')
  await controller.restart('apache-3.9', ofController)
  // A graceful shutdown needs an active controller, so the migration is final before the controller restarts.
  await broker.restart('apache-4.4', ofBroker)
  await controller.restart('apache-4.4', ofController)
  await afterRoll('Kafka 4.4')
  return servers.move()
}
