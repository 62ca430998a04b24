// The replication that Vivarium's brokers give a topic if nobody has chosen one. Brokers and tools must agree on it.

/** Three replicas, two of which must have each record, survive the loss of one machine and go on writing. */
export const safeReplication = { factor: 3, minIsr: 2 } as const

/**
 * The `min.insync.replicas` of a partition for which nobody has set one. `factor` leaves out the replicas that a
 * reassignment is adding, so the minimum changes only when a reassignment completes.
 */
export function derivedMinIsr(factor: number): number {
  return factor >= safeReplication.factor ? safeReplication.minIsr : 1
}

/** A topic's `min.insync.replicas` as a broker describes it, if known. */
export type DescribedMinIsr = { readonly value: string | null; readonly source: string } | undefined

/**
 * The minimum that applies to one partition, given the `min.insync.replicas` with which a broker describes its topic.
 * A broker describes a derived minimum as a default, with the value for the topic's widest partition.
 */
export function partitionMinIsr(described: DescribedMinIsr, factor: number): number {
  const value = Number(described?.value ?? 1)
  return described?.source === 'DEFAULT_CONFIG' ? Math.min(value, derivedMinIsr(factor)) : value
}

/** The command after which a cluster accepts writes again without these brokers. */
export function commandToGoOnWithout(brokers: readonly number[]): string {
  return `vivarium drain ${brokers.toSorted((a, b) => a - b).join(' ')} --reduce-replicas`
}
