import { createHash, randomUUID } from 'node:crypto'
import type { Operation, ZooKeeper } from '@vivarium/zookeeper-client'
import { parentOf, permission } from '@vivarium/zookeeper-protocol'
import { nextSequenceNumber } from '@vivarium/zookeeper-protocol/internal'
import { inParallel } from '../parallel.ts'
import type { Reporter } from '../reporter.ts'
import type { SavedZnode } from '../repository/format.ts'
import { ifDenied } from './paths.ts'

const concurrency = 64
const temporaryUser = 'vivarium-restore'
/** Limit for one multi request, well below the 1 MB that servers accept. */
const maxRequestBytes = 256 * 1024
export const maxSequenceSteps = 1_000_000

export const dataOf = ({ data }: Pick<SavedZnode, 'data'>): Buffer | null =>
  data === null ? null : Buffer.from(data, 'base64')

/**
 * Creates znodes, parents first, and restores the sequence counters of both the new and the `existing`
 * znodes.
 *
 * A parent's backed-up ACL may forbid this client to create children, so a temporary identity is added to the
 * ACL until the children exist. The identity is derived from `secret`. A retry with the same secret can
 * therefore finish an interrupted call, including removing the identity from the `existing` znodes.
 */
export async function createZnodes(
  zk: ZooKeeper,
  znodes: readonly SavedZnode[],
  existing: readonly SavedZnode[],
  { warn }: Pick<Reporter, 'warn'>,
  secret: string = randomUUID(),
): Promise<void> {
  const all = [...znodes, ...existing]
  const guarded = new Set(all.filter(needsTemporaryIdentity))
  const password = `${temporaryUser}:${secret}`
  const id = `${temporaryUser}:${createHash('sha1').update(password).digest('base64')}`
  const temporaryEntry = { perms: permission.ALL, id: { scheme: 'digest', id } }
  if (guarded.size > 0) await zk.addAuth('digest', password)

  const paths = new Set(all.map(({ path }) => path))
  const create = (znode: SavedZnode) =>
    zk.retry(async () => {
      // The parent may be a missing znode that is not part of the restore, such as Kafka's `/config`. Create
      // such a parent in a separate call, so that it does not get this child's ACL.
      const parent = parentOf(znode.path)!
      if (!paths.has(parent) && (await zk.exists(parent)) === null) await zk.createRecursive(parent)
      await zk.createRecursive(
        znode.path,
        dataOf(znode),
        guarded.has(znode) ? [...znode.acl, temporaryEntry] : znode.acl,
      )
    })
  for (const level of Object.values(Object.groupBy(znodes, ({ path }) => path.split('/').length)))
    await inParallel(level!, create, concurrency)
  const parents = all.filter(({ sequence }) => sequence > 0)
  await inParallel(parents, znode => zk.retry(() => advanceSequence(zk, znode, warn)))

  const removeIdentity = ({ path }: SavedZnode) =>
    zk.retry(async () => {
      // The temporary identity grants this client all permissions. If the client may not read the ACL, the
      // ACL therefore does not contain that identity, and there is nothing to remove.
      const found = await zk.getAcl(path).catch(ifDenied)
      if (found?.acl.some(entry => entry.id.id === id))
        await zk.setAcl(
          path,
          found.acl.filter(entry => entry.id.id !== id),
          found.stat.aversion,
        )
    })
  await inParallel(guarded, removeIdentity, concurrency)
}

function needsTemporaryIdentity({ sequence, acl }: SavedZnode): boolean {
  return sequence > 0 && !acl.some(({ id, perms }) => id.scheme === 'world' && perms === permission.ALL)
}

/**
 * Advances a znode's sequence counter to its backed-up value, so that new sequential children sort after the
 * restored children. ZooKeeper cannot set the counter directly, so a child is created and deleted repeatedly.
 */
async function advanceSequence(
  zk: ZooKeeper,
  { path, sequence }: SavedZnode,
  warn: Reporter['warn'],
): Promise<void> {
  const stat = await zk.exists(path)
  const steps = stat === null || path === '/' ? 0 : sequence - nextSequenceNumber(stat)
  if (steps > maxSequenceSteps)
    return warn(`Sequential children of ${path} continue at ${sequence - steps}, not at ${sequence}`)
  const step = (['create', 'delete'] as const).map(
    (op): Operation => ({ op, path: `${path}/vivarium-restore` }),
  )
  const stepsPerRequest = Math.min(250, Math.ceil(maxRequestBytes / (2 * Buffer.byteLength(path) + 128)))
  for (let left = steps; left > 0; left -= stepsPerRequest) {
    const result = await zk.multi(Array(Math.min(left, stepsPerRequest)).fill(step).flat()).catch(ifDenied)
    if (result === null)
      return warn(
        `Sequential children of ${path} continue at ${sequence - left}, not at ${sequence}, because this user may not create children there`,
      )
  }
}
