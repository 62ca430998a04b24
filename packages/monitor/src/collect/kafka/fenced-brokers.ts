import { Admin, type Cluster, KafkaError } from '@vivarium/kafka-client'
import { ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import type { MonitorConfig } from '../../config.ts'
import type { BrokersRecord } from '../../records.ts'
import { within } from '../../within.ts'
import type { MonitorWorld } from '../../world.ts'

const timeoutMs = 2_000

/**
 * Tells a crash from a graceful shutdown without the broker's log. Fast failover moves the leaders of a crashed broker as quickly as
 * a shutdown does, and Metadata shows no difference. But its registration in ZooKeeper stays until its session expires.
 */
export function fencedBrokers(config: MonitorConfig, world: MonitorWorld, cluster: Cluster) {
  /** The verdict on each broker that is down and has left the metadata. */
  const isFenced = new Map<number, boolean>()
  let chroot: string | null = null

  /** Sets `isFenced`. `needsCheck`: whether a broker that is down has left the metadata, and has no log. */
  async function mark({ brokers }: BrokersRecord, needsCheck: (id: number) => boolean): Promise<void> {
    const live = brokers.find(({ isUp }) => isUp)
    for (const broker of brokers) {
      if (broker.isUp) isFenced.delete(broker.id)
      if (broker.isUp || live === undefined || !needsCheck(broker.id)) continue
      if (!isFenced.has(broker.id)) isFenced.set(broker.id, await check(broker.id, live.id))
      if (isFenced.get(broker.id)) broker.isFenced = true
    }
  }

  async function readChroot(liveId: number): Promise<string> {
    const broker = { type: 'broker', name: String(liveId) } as const
    const [entry] = await new Admin(cluster).describeConfigs(broker, ['zookeeper.connect'])
    return /\/.*[^/]/.exec(entry?.value ?? '')?.[0] ?? ''
  }

  async function check(id: number, liveId: number): Promise<boolean> {
    const { clock, network, random, log } = world
    const { servers, zookeeper } = config
    const connect = servers.map(({ address }) => address).join()
    const zk = new ZooKeeper({ connect, ...zookeeper, clock, network, ...(random && { random }) })
    const ask = async () => {
      chroot ??= await readChroot(liveId)
      return (await zk.exists(`${chroot}/brokers/ids/${id}`)) !== null
    }
    const answer = ask().catch((error: Error) => {
      if (error instanceof KafkaError || error instanceof ZooKeeperError) return error.message
      throw error
    })
    const verdict = await within(clock, timeoutMs, answer)
    void zk.close()
    if (typeof verdict !== 'boolean')
      log.warn(`Cannot tell whether broker-${id} has crashed or was shut down: ${verdict ?? 'no response'}`)
    return verdict === true
  }

  return { mark }
}
