// A znode's stored cversion counts the children that were ever created below it, and numbers its sequential
// children. In Apache ZooKeeper, it stops at the largest int32, although the manual says that it wraps.

/** The number of all sequential children once the counter has stopped. */
export const lastSequenceNumber = 0x7fff_ffff
/** Warnings begin halfway, so that a counter that has taken years leaves years for the remedy. */
export const highSequenceNumber = 2 ** 30

/**
 * Returns the number of children ever created, which is the next sequence number. The `cversion` that clients
 * see counts both creations and deletions of children, and wraps.
 */
export function nextSequenceNumber({
  cversion,
  numChildren,
}: {
  cversion: number
  numChildren: number
}): number {
  return (cversion + numChildren) >>> 1
}

export const sequenceRemedy =
  'let its clients use a new parent znode, or stop them, delete the znode and create it again'

/** Describes a counter that has reached `highSequenceNumber`, to follow the znode's path in a sentence. */
export function describeSequence(next: number): string {
  const consequence = 'sequential children all get the same number, which breaks locks, elections and queues'
  if (next === lastSequenceNumber) return `has run out of sequence numbers, so ${consequence}`
  const percent = Math.floor((100 * next) / lastSequenceNumber)
  return `has used ${percent} % of its sequence numbers. After ${lastSequenceNumber - next} more children, ${consequence}`
}
