import { Admin, Cluster } from '@vivarium/kafka-client'
import { World } from '@vivarium/simulator'
import { brokerPort, clusterOf, type SimulatedBroker, start } from './cluster.ts'

/** Three brokers and a client, for tests of services that start before all brokers do. */
export interface ThreeBrokers {
  brokers: readonly SimulatedBroker[]
  cluster: Cluster
  admin: Admin
  /**
   * Starts or stops brokers so that exactly the first `count` brokers are running, and waits until the
   * client's metadata reflects that.
   */
  runBrokers(count: number): Promise<void>
}

/** Returns the body of a test that runs in virtual time. */
export function withThreeBrokers(body: (scene: ThreeBrokers) => Promise<void>): () => Promise<void> {
  return async () => {
    const world = new World(1)
    const settings = {
      'min.insync.replicas': 1,
      // Long intervals speed up the simulation, because idle brokers then generate fewer events.
      'replica.fetch.wait.max.ms': 3_000,
      'replica.lag.time.max.ms': 30_000,
      'replica.high.watermark.checkpoint.interval.ms': 60_000,
      'log.flush.offset.checkpoint.interval.ms': 60_000,
    }
    const servers = clusterOf(3, world, { settings })
    await start(servers)
    const { brokers } = servers
    const { network, clock, random } = world.machine('10.0.9.1').start()
    const bootstrapServers = brokers.map(({ host }) => `${host}:${brokerPort}`)
    const cluster = new Cluster({ bootstrapServers, network, clock, random, logger: false })
    const runBrokers = async (count: number) => {
      for (const broker of brokers.slice(count)) if (broker.isServing) await broker.shutDown()
      for (const broker of brokers.slice(0, count)) if (!broker.isServing) broker.boot()
      do {
        await cluster.pause(100)
        await cluster.refresh([])
      } while (cluster.brokers.size !== count)
    }
    let isOver = false
    const running = body({ brokers, cluster, admin: new Admin(cluster), runBrokers })
    void Promise.allSettled([running]).then(() => {
      isOver = true
    })
    await world.until('the test has ended', 600_000, () => isOver)
    await running
  }
}
