import type { ControllerContext } from './controller-context.ts'

/** Computes the controller's metrics. A broker that is not the active controller has no context. */
export function gaugesOf(context: ControllerContext | undefined) {
  if (context === undefined) {
    return {
      isActive: 0,
      offlinePartitions: 0,
      topics: 0,
      partitions: 0,
      topicsToDelete: 0,
      uncleanElections: 0,
    }
  }
  const partitions = [...context.partitions()]
  const offline = partitions.filter(({ status, topic }) => status !== 'online' && !context.isDeleting(topic))
  return {
    isActive: 1,
    offlinePartitions: offline.length,
    topics: context.topics.size,
    partitions: partitions.length,
    topicsToDelete: context.deleting.size,
    uncleanElections: context.uncleanElections,
  }
}
