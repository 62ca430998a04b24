import { isUtf8 } from 'node:buffer'
import { isDeepStrictEqual } from 'node:util'
import type { SavedZnode } from '@vivarium/backup/internal'
import { dataOf } from '@vivarium/backup/internal'
import type { Difference } from '@vivarium/backup/internal/znode-history'
import { structuredPatch } from 'diff'
import { aclLines, hexDump } from '../../zk-shell/format.ts'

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
