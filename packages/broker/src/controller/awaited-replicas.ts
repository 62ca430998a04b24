/**
 * Returns the replicas that must still join the ISR before a reassignment can complete.
 *
 * As in Apache Kafka, a reassignment normally waits for all target replicas. The exception is a reassignment
 * that replaces an out-of-sync replica and will make the ISR larger. Such a reassignment does not wait for
 * the out-of-sync replicas that it keeps, provided that they are online. Without this exception, a partition
 * with replicas on two brokers with full disks could not be moved off either broker.
 */
export function awaitedReplicas(
  { origin, target }: { readonly origin: readonly number[]; readonly target: readonly number[] },
  isr: readonly number[],
  isOnline: (broker: number) => boolean,
): number[] {
  const outOfSync = target.filter(broker => !isr.includes(broker))
  const keptOutOfSync = outOfSync.filter(broker => origin.includes(broker) && isOnline(broker))
  const replacesOutOfSync = origin.some(broker => !target.includes(broker) && !isr.includes(broker))
  const growsIsr = target.length - keptOutOfSync.length > origin.filter(broker => isr.includes(broker)).length
  if (replacesOutOfSync && growsIsr) return outOfSync.filter(broker => !keptOutOfSync.includes(broker))
  return outOfSync
}
