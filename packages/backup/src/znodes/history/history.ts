import { isDeepStrictEqual } from 'node:util'
import type { SavedZnode } from '../../repository/format.ts'
import type { Deletion } from './recursive-deletions.ts'

/** Znodes by path. */
export type Tree = Map<string, SavedZnode>

export interface Difference {
  path: string
  before: SavedZnode | undefined
  after: SavedZnode | undefined
}

export interface Change extends Difference {
  timeMs: number
  zxid: string
  /**
   * The session that made the change. Null if the history comes from backups, which do not record sessions.
   */
  session: string | null
  isEphemeral?: boolean
  /** Set if this change ends a recursive deletion. */
  recursiveDeletion?: Pick<Deletion, 'count' | 'startMs'>
}

export interface Query {
  isWanted(path: string): boolean
  untilMs: number
  /** Ends the history after this transaction, because several may share a millisecond. Only for logs. */
  untilZxid?: bigint
  listsChanges: boolean
  warn(message: string): void
}

export interface History {
  /** The start and the end of the time range that the transaction logs or backups cover. */
  fromMs: number
  toMs: number
  /** The persistent znodes that match the query, as they were at `untilMs`. */
  tree: Tree
  changes: Change[]
  /** The last transaction that was read; null if the source is a backup. */
  lastZxid: bigint | null
  /**
   * The recursive deletions that were in progress at `untilMs`. Each deletion lists the znodes that it had
   * removed by then and that match the query.
   */
  unfinishedDeletions: Deletion[]
  /** Whether the source of the history includes this path. A backup may exclude some paths. */
  covers(path: string): boolean
}

export const iso = (timeMs: number): string => new Date(timeMs).toISOString()

/** Lists the znodes that differ between two trees, with parents before their children. */
export function differences(from: Tree, to: Tree): Difference[] {
  return [...new Set([...from.keys(), ...to.keys()])]
    .sort()
    .map(path => ({ path, before: from.get(path), after: to.get(path) }))
    .filter(
      ({ before, after }) => before?.data !== after?.data || !isDeepStrictEqual(before?.acl, after?.acl),
    )
}
