/**
 * Recognizes recursive deletions in a transaction log.
 *
 * ZooKeeper has no such operation. `deleteall` and its equivalents in client libraries delete the descendants
 * in several transactions, and the root last. Just before the root's deletion, most of the subtree is
 * therefore already gone. A user who undoes the deletion never wants that partial state back.
 *
 * A run is a sequence of deletions by one session, without another write by that session and without a long
 * pause. When a run deletes a znode, that deletion and the run's earlier deletions below the znode count as
 * one recursive deletion.
 */

import { pushTo } from '@vivarium/platform/internal/base'
import { parentOf } from '@vivarium/zookeeper-protocol'
import type { SavedZnode } from '../../repository/format.ts'

const maxPauseMs = 5_000

export interface Deletion {
  readonly path: string
  /** The content of the deleted znode. It is saved only if the caller may need to restore the znode. */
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
  /** The deletions of znodes whose parent has not been deleted yet, keyed by the parent's path. */
  readonly byParent: Map<string, Deletion[]>
}

export class DeletionRuns {
  readonly #runs = new Map<bigint, Run>()

  /** Ends a session's sequence of deletions. Called when the session makes a write that is not a deletion. */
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

  /**
   * Whether any sequence of deletions that started at or before `startedByMs` may still be in progress at
   * `nowMs`.
   */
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
