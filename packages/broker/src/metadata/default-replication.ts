import type { MetadataCache } from './metadata-cache.ts'

const cached = new WeakMap<MetadataCache, { updates: number; ids: readonly number[] }>()

/** The brokers that hold replicas and are down. The result is cached, because one request can create many topics. */
export function absentBrokers(metadata: MetadataCache): readonly number[] {
  const known = cached.get(metadata)
  if (known?.updates === metadata.updates) return known.ids
  const absent = new Set<number>()
  for (const topic of metadata.topics())
    for (const { replicas } of metadata.topic(topic)!.partitions.values())
      for (const id of replicas) if (!metadata.isAlive(id)) absent.add(id)
  const ids = [...absent].sort((a, b) => a - b)
  cached.set(metadata, { updates: metadata.updates, ids })
  return ids
}

/**
 * Fills each partition up to `factor` replicas with brokers that are down. Otherwise a topic that is
 * created during a restart would keep fewer replicas than the cluster has room for. The replicas catch up when
 * their brokers return.
 */
export function withAbsentBrokers(
  assignment: readonly number[][],
  absent: readonly number[],
  factor: number,
): number[][] {
  return assignment.map((replicas, partition) => {
    const count = Math.min(absent.length, factor - replicas.length)
    return [...replicas, ...Array.from({ length: count }, (_, i) => absent[(partition + i) % absent.length]!)]
  })
}
