import { pushTo } from '@vivarium/platform/internal/base'
import { type Copy, type Frame, sectorBytes } from './journal-format.ts'

export interface ReplayPlan {
  /** The copies that are still valid, oldest first, by the name of their log. */
  copies: Map<string, Copy[]>
  /** Whether a frame is missing that had been durable. A torn last frame does not count. */
  isDamaged: boolean
}

/**
 * Decides which copies to replay, given the valid frames of each file, or null for a file with a damaged
 * header. A missing frame may have voided any earlier copy, so only the frames after the last gap are used.
 */
export function planReplay(files: readonly (readonly Frame[] | null)[]): ReplayPlan {
  const copies = new Map<string, Copy[]>()
  if (files.includes(null)) return { copies, isDamaged: true }
  const frames = files.flatMap(file => file!).sort((a, b) => a.sequence - b.sequence)
  const lastGap = frames.findLastIndex(({ sequence, position }, i) =>
    i === 0 ? position !== sectorBytes : sequence !== frames[i - 1]!.sequence + 1,
  )
  for (const { entries } of frames.slice(Math.max(0, lastGap))) {
    for (const entry of entries) {
      if (entry.kind === 'copy') {
        pushTo(copies, entry.name, entry)
      } else {
        const left = copies.get(entry.name)?.filter(({ baseOffset }) => baseOffset >= entry.endOffset)
        copies.set(entry.name, left ?? [])
      }
    }
  }
  return { copies, isDamaged: lastGap !== -1 }
}
