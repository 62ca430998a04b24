import { isUtf8 } from 'node:buffer'
import { isDeepStrictEqual } from 'node:util'
import type { SavedZnode } from '@vivarium/backup/internal'
import { dataOf } from '@vivarium/backup/internal'
import { structuredPatch } from 'diff'
import { aclLines, hexDump } from '../../zk-shell/format.ts'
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
  /** Set if this change ends a recursive deletion. */
  recursiveDeletion?: Pick<Deletion, 'count' | 'startMs'>
}

export interface Query {
  isWanted(path: string): boolean
  untilMs: number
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

/**
 * Formats the change of a znode in two ways: as an object for `--json` (with the data in base64), and as a
 * unified diff.
 */
export function describe({ path, before, after }: Difference) {
  const action = before === undefined ? 'create' : after === undefined ? 'delete' : 'change'
  const showsAcl = action === 'change' && !isDeepStrictEqual(before!.acl, after!.acl)
  const [from, to] = [before, after].map(znode => (znode === undefined ? [] : linesOf(znode, showsAcl)))
  const contentOf = (znode?: SavedZnode) =>
    znode === undefined ? null : { data: znode.data, acl: znode.acl }
  const lines = diffOf(from!, to!).map(line => `    ${line}\n`)
  return {
    data: { action, path, before: contentOf(before), after: contentOf(after) },
    text: `${action} ${path}\n${lines.join('')}`,
  }
}

function diffOf(from: readonly string[], to: readonly string[]): string[] {
  const textOf = (lines: readonly string[]) => lines.map(line => `${line}\n`).join('')
  const patch = structuredPatch('', '', textOf(from), textOf(to), '', '', {
    context: 2,
    maxEditLength: 1_000,
  })
  if (patch === undefined) return [...from.map(line => `-${line}`), ...to.map(line => `+${line}`)]
  return patch.hunks.flatMap(({ lines }, at) => (at === 0 ? lines : ['…', ...lines]))
}

function linesOf(znode: SavedZnode, showsAcl: boolean): string[] {
  const data = dataOf(znode) ?? Buffer.alloc(0)
  // Show data that contains control characters as a hex dump, so that these characters do not reach the
  // terminal.
  const isText = isUtf8(data) && !/[^\P{Cc}\t\n]/u.test(String(data).replaceAll('\r\n', '\n'))
  const lines = data.length === 0 ? [] : (isText ? String(data) : hexDump(data)).split('\n')
  return showsAcl
    ? [...lines, ...znode.acl.map(entry => `ACL ${aclLines([entry]).replace('\n', '')}`)]
    : lines
}
