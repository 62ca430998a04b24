import { assert } from '@vivarium/platform'
import { errorCode, opCode, parentOf, permission } from '@vivarium/zookeeper-protocol'
import { configPath } from '../tree/data-tree.ts'
import { ownerKind } from '../tree/ephemeral-owner.ts'
import type { Txn } from '../tree/txn.ts'
import { checkedVersion, type WriteContext } from './checks.ts'
import type { PendingChanges } from './pending-changes.ts'
import { Refusal } from './refusal.ts'
import type { OrderedWrite } from './write-request.ts'

/** Bytes of an operation in a multi, in addition to its path. */
const partBytes = 12
const systemPaths = new Set(['/', '/zookeeper', '/zookeeper/quota', configPath])

export function deleteOne(
  { request, zxid }: OrderedWrite,
  path: string,
  version: number,
  { checks, pending }: WriteContext,
): Txn {
  checks.session(request)
  const parentPath = parentOf(path)
  if (parentPath === null || systemPaths.has(path) || path.includes('\0'))
    throw new Refusal(errorCode.BADARGUMENTS)
  checks.access(checks.existing(parentPath).acl, permission.DELETE, request)
  const node = checks.existing(path)
  checkedVersion(node.version, version)
  if (node.childCount > 0) throw new Refusal(errorCode.NOTEMPTY)
  recordDelete(path, zxid, pending)
  return { type: 'delete', path }
}

/**
 * Deletes a znode and all its descendants. The deletion is expressed as a multi transaction, so that all
 * servers can apply it, including Apache's.
 */
export function deleteRecursively(
  { request, zxid }: OrderedWrite,
  path: string,
  { checks, pending, options: { maxTxnBytes } }: WriteContext,
): Txn {
  checks.session(request)
  const isSystem = path === '/zookeeper' || path.startsWith('/zookeeper/')
  if (parentOf(path) === null || isSystem || path.includes('\0')) throw new Refusal(errorCode.BADARGUMENTS)
  checks.existing(path)
  const subtree = pending.subtreeOf(path, maxTxnBytes / (partBytes + path.length)) ?? []
  // In reverse order, because descendants must be deleted first.
  const paths = [...subtree].sort().reverse()
  const bytes = paths.reduce((sum, below) => sum + partBytes + Buffer.byteLength(below), 0)
  if (paths.length === 0 || bytes > maxTxnBytes)
    throw new Refusal(errorCode.BADARGUMENTS, `${path} and its descendants are too many for one transaction`)
  for (const parent of new Set(paths.map(below => parentOf(below)!)))
    checks.access(checks.existing(parent).acl, permission.DELETE, request)
  for (const below of paths) recordDelete(below, zxid, pending)
  return {
    type: 'multi',
    txns: paths.map(below => ({ code: opCode.delete, txn: { type: 'delete', path: below } })),
  }
}

/** Deletes an empty container or expired TTL znode, unless it is in use again. No ACL applies. */
export function deleteExpired(
  { request, zxid }: OrderedWrite,
  path: string,
  { checks, pending, options }: WriteContext,
): Txn {
  // Only the leader may ask for this, but a follower may forward it for any client.
  if (request.owner !== null) throw new Refusal(errorCode.NOAUTH)
  if (parentOf(path) === null || systemPaths.has(path)) throw new Refusal(errorCode.BADARGUMENTS)
  const node = checks.existing(path)
  if (node.childCount > 0) throw new Refusal(errorCode.NOTEMPTY)
  if (ownerKind(node.ephemeralOwner, options.extendedTypes) === 'session')
    throw new Refusal(errorCode.BADVERSION)
  recordDelete(path, zxid, pending)
  return { type: 'delete', path }
}

/** Records that transaction `zxid` deletes an existing znode. */
export function recordDelete(path: string, zxid: bigint, pending: PendingChanges): void {
  const parentPath = parentOf(path)!
  const parent = pending.get(parentPath)
  assert(parent !== null, 'an existing znode has a parent')
  const parentAfter = pending.copyOf(parent)
  parentAfter.childCount--
  // Only the first deletion of a transaction changes the parent's digest, which covers up to 1 MB of data.
  const knownDigest = parentAfter.pzxid === zxid ? parent.digest : undefined
  parentAfter.pzxid = zxid
  pending.set(parentPath, zxid, parent, parentAfter, knownDigest)
  pending.remove(path, zxid, pending.get(path)!)
}
