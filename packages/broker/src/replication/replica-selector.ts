/** An in-sync follower that holds the offset a consumer asks for. */
export interface ReadableFollower {
  readonly id: number
  readonly rack: string | null
  readonly logEndOffset: number
  /** When it was last fully caught up with its leader. */
  readonly caughtUpMs: number
}

/**
 * The preferred read replica: the follower that a consumer should read from, or null to stay with the leader.
 *
 * A leader in the consumer's rack always wins. If several followers are in that rack, the most caught-up
 * follower is chosen.
 */
export function preferredFollower(
  consumerRack: string,
  leaderRack: string | null,
  followers: readonly ReadableFollower[],
): number | null {
  if (consumerRack === '' || leaderRack === consumerRack) return null
  let best: ReadableFollower | null = null
  for (const follower of followers) {
    if (follower.rack === consumerRack && (best === null || isFurther(follower, best))) best = follower
  }
  return best?.id ?? null
}

function isFurther(a: ReadableFollower, b: ReadableFollower): boolean {
  if (a.logEndOffset !== b.logEndOffset) return a.logEndOffset > b.logEndOffset
  if (a.caughtUpMs !== b.caughtUpMs) return a.caughtUpMs > b.caughtUpMs
  return a.id > b.id
}
