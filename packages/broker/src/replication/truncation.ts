import type { LeaderEpochs } from '@vivarium/log-storage'

/**
 * Returns the offset at which a follower truncates its log, given the leader epoch and the end offset that
 * the leader has returned. If the follower's log lacks that epoch, the follower truncates at the end of its
 * own closest earlier epoch, and asks the leader again (KIP-101, KIP-279). For example:
 *
 *     leader    epoch 1: 0–9   epoch 3: 10–19
 *     follower  epoch 1: 0–11  epoch 2: 12–14     the leader answers (epoch 1, end 10): truncate at 10
 */
export function truncationOffset(
  own: { leaderEpochs: LeaderEpochs; logEndOffset: number; highWatermark: number },
  leader: { epoch: number; endOffset: number },
): number {
  const { leaderEpochs, logEndOffset } = own
  // The leader has no epochs, so only the records below the high watermark are certain to be equal.
  if (leader.endOffset < 0) return own.highWatermark
  if (leader.epoch < 0) return Math.min(leader.endOffset, logEndOffset)
  const last = leaderEpochs.endOffsetFor(leader.epoch, logEndOffset)
  if (last.epoch < 0) return Math.min(leader.endOffset, logEndOffset)
  if (last.epoch < leader.epoch) return Math.min(last.endOffset, logEndOffset)
  return Math.min(last.endOffset, leader.endOffset, logEndOffset)
}
