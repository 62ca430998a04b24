import { createHash, randomUUID } from 'node:crypto'
import type { Operation, ZooKeeper } from '@vivarium/zookeeper-client'
import { permission } from '@vivarium/zookeeper-protocol'
import { inParallel, type Reporter } from '../common.ts'
import type { SavedZnode } from '../repository/format.ts'
import { sequenceOf } from './znode-snapshot.ts'

const concurrency = 64
const maxSequenceSteps = 1_000_000

export const dataOf = ({ data }: Pick<SavedZnode, 'data'>): Buffer | null =>
  data === null ? null : Buffer.from(data, 'base64')

/** Creates znodes, parents first. `existing` ones only have their sequence numbers advanced. */
export async function createZnodes(
  zk: ZooKeeper,
  znodes: readonly SavedZnode[],
  existing: readonly SavedZnode[],
  { warn }: Reporter,
): Promise<void> {
  // A parent's ACL may not let this client create its children. Until they exist, it also names a one-time identity.
  const isOpen = ({ acl }: SavedZnode) =>
    acl.some(({ id, perms }) => id.scheme === 'world' && perms === permission.ALL)
  const guarded = new Set(znodes.filter(znode => znode.sequence > 0 && !isOpen(znode)))
  const password = `vivarium-restore:${randomUUID()}`
  const id = `vivarium-restore:${createHash('sha1').update(password).digest('base64')}`
  const own = { perms: permission.ALL, id: { scheme: 'digest', id } }
  if (guarded.size > 0) await zk.addAuth('digest', password)
  const create = (znode: SavedZnode) =>
    zk.retry(() =>
      zk.createRecursive(znode.path, dataOf(znode), guarded.has(znode) ? [...znode.acl, own] : znode.acl),
    )
  for (const level of Object.values(Object.groupBy(znodes, ({ path }) => path.split('/').length)))
    await inParallel(level!, create, concurrency)
  const parents = [...znodes, ...existing].filter(({ sequence }) => sequence > 0)
  await inParallel(parents, znode => zk.retry(() => advanceSequence(zk, znode, warn)))
  await inParallel(guarded, ({ path, acl }) => zk.setAcl(path, acl), concurrency)
}

/** New sequential znodes must sort after the restored ones. The only way to advance the counter is to create children. */
async function advanceSequence(
  zk: ZooKeeper,
  { path, sequence }: SavedZnode,
  warn: Reporter['warn'],
): Promise<void> {
  const stat = await zk.exists(path)
  const steps = stat === null || path === '/' ? 0 : sequence - sequenceOf(stat)
  if (steps > maxSequenceSteps)
    return warn(`Sequential children of ${path} continue at ${sequence - steps}, not at ${sequence}`)
  const step = (['create', 'delete'] as const).map(
    (op): Operation => ({ op, path: `${path}/vivarium-restore` }),
  )
  for (let left = steps; left > 0; left -= 250) await zk.multi(Array(Math.min(left, 250)).fill(step).flat())
}
