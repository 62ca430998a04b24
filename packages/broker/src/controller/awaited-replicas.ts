/**
 * Returns the replicas that must still join the ISR before a reassignment can complete.
 *
 * As in Apache Kafka, those are normally all replicas of the target. The exception is a reassignment that replaces an
 * out-of-sync replica, and leaves the ISR larger than it was. It does not wait for the other online replicas that it
 * keeps. Otherwise two full brokers could never be relieved, because neither can catch up until the other has.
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
