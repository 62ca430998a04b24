import type { ReplicationThrottle } from '../../records/clients.ts'
import { type Settings, source } from './differences.ts'

/** The default rate, which means no limit, is the largest 64-bit integer. */
const unlimited = 2 ** 62

/**
 * Returns the throttle that slows the replication of these partitions, which are named like `orders-0`. A throttle
 * takes effect only where a topic lists a replica and that replica's broker has a rate. Pure.
 */
export function throttleOf(
  partitions: readonly string[],
  topics: ReadonlyMap<string, Settings>,
  brokers: ReadonlyMap<string, Settings>,
): ReplicationThrottle | undefined {
  const throttled = partitions.flatMap(name => {
    const [, topic = '', partition] = /^(.*)-(\d+)$/.exec(name) ?? []
    return ['leader', 'follower'].flatMap(side => {
      const replicas =
        topics.get(topic)?.get(`${side}.replication.throttled.replicas`)?.value?.split(',') ?? []
      const listed = new Set(replicas.map(replica => replica.trim()))
      return [...brokers].flatMap(([id, settings]) => {
        const rate = settings.get(`${side}.replication.throttled.rate`)
        const isLimited =
          rate !== undefined &&
          (rate.value === null ? rate.source <= source.allBrokers : Number(rate.value) < unlimited)
        return isLimited && (listed.has('*') || listed.has(`${partition}:${id}`))
          ? { topic, rate: rate.value }
          : []
      })
    })
  })
  if (throttled.length === 0) return undefined
  const rates = throttled.flatMap(({ rate }) => (rate === null ? [] : Number(rate)))
  return {
    topics: [...new Set(throttled.map(({ topic }) => topic))],
    bytesPerSecond: rates.length === 0 ? null : Math.min(...rates),
  }
}
