import type { Broker } from '../broker.ts'
import { leadersToMove } from '../cluster/hand-over.ts'

/**
 * Describes the progress of a graceful shutdown. As long as the text changes, the broker is making progress
 * and is worth waiting for.
 */
export function stoppingProgress(broker: Broker): string {
  let logs = 0
  let closed = 0
  for (const directory of broker.replicas.directories())
    for (const { isOpen } of directory.partitions()) {
      logs++
      if (!isOpen) closed++
    }
  if (closed > 0) return `The broker is shutting down: it has closed ${closed} of ${logs} logs.`
  const led = leadersToMove(broker)
  if (led > 0)
    return `The broker is shutting down: other brokers are taking over ${led} partitions that it leads.`
  return 'The broker is shutting down.'
}
