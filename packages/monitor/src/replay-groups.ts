/** Replays note in the offsets of groups with this prefix which dead letters they have sent. */
export const replayGroupPrefix = 'vivarium-replay:'

/** Such a group has no consumers, so its offsets say nothing about lag. */
export function isReplayGroup(groupId: string): boolean {
  return groupId.startsWith(replayGroupPrefix)
}
