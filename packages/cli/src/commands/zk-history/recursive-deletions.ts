/**
 * Recognizes recursive deletions in a transaction log.
 *
 * ZooKeeper has no such operation. `deleteall` and its equivalents in client libraries delete the descendants in
 * several transactions, and the root last. Just before the root's deletion, most of the subtree is therefore
 * already gone, which is never the state that someone who undoes the deletion wants.
 *
 * A run is a sequence of deletions by one session, without another write by that session and without a long
 * pause. When a run deletes a znode, its earlier deletions below that znode count as one recursive deletion.
 */
import type { SavedZnode } from '@vivarium/backup/internal'
import { pushTo } from '@vivarium/platform/internal/base'
import { parentOf } from '@vivarium/zookeeper-protocol'

const maxPauseMs = 5_000

export interface Deletion {
  readonly path: string
  /** The deleted znode, if the caller may need it again. */
  readonly znode: SavedZnode | undefined
  readonly children: readonly Deletion[]
  /** The number of deleted znodes, including all descendants. */
  readonly count: number
  /** The time at which the first descendant was deleted. */
  readonly startMs: number
}

interface Run {
  readonly startMs: number
  lastMs: number
  /** The deletions whose parents still exist, by the parent's path. */
  readonly byParent: Map<string, Deletion[]>
}

export class DeletionRuns {
  readonly #runs = new Map<bigint, Run>()

  /** Ends the run of a session that has done something other than deleting. */
  end(session: bigint): void {
    this.#runs.delete(session)
  }

  add(session: bigint, timeMs: number, path: string, znode: SavedZnode | undefined): Deletion {
    let run = this.#runs.get(session)
    if (run === undefined || timeMs - run.lastMs > maxPauseMs) {
      run = { startMs: timeMs, lastMs: timeMs, byParent: new Map() }
      this.#runs.set(session, run)
    }
    run.lastMs = timeMs
    const children = run.byParent.get(path) ?? []
    run.byParent.delete(path)
    const count = children.reduce((sum, child) => sum + child.count, 1)
    const startMs = children.reduce((earliest, child) => Math.min(earliest, child.startMs), timeMs)
    const deletion = { path, znode, children, count, startMs }
    pushTo(run.byParent, parentOf(path)!, deletion)
    return deletion
  }

  /** Whether a run that had begun by `startedByMs` can still continue at `nowMs`. */
  hasOpenRun(startedByMs: number, nowMs: number): boolean {
    return this.#runs.values().some(run => run.startMs <= startedByMs && nowMs - run.lastMs <= maxPauseMs)
  }
}

/** Returns the saved znodes of a deletion and of its descendants. */
export function znodesOf(root: Deletion): SavedZnode[] {
  const deletions = [root]
  for (const { children } of deletions) for (const child of children) deletions.push(child)
  return deletions.flatMap(({ znode }) => znode ?? [])
}
