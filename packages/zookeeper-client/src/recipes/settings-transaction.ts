// The transactions that change the settings of a shared configuration, for programs and for operators.
import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { MultiError, type Operation } from '../multi.ts'
import { isCode } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { commitOnce } from './receipts.ts'
import type { Snapshot } from './snapshot-reader.ts'
import { ensureParent } from './znodes.ts'

export interface ConditionalWrite {
  /** The znode of the configuration. */
  path: string
  /** The state of the settings on which the write was decided. */
  snapshot: Snapshot
  /** The znodes that must still be as in the snapshot, besides those that are written. */
  compared: readonly string[]
  /** The new text of each znode. Null deletes the znode. */
  texts: ReadonlyMap<string, string | null>
}

/** Writes settings if nobody has changed them since the snapshot. Otherwise the caller must read again. */
export function commitIfUnchanged(zk: ZooKeeper, write: ConditionalWrite): Promise<boolean> {
  const { snapshot, texts } = write
  const operations = [...new Set([...write.compared, ...texts.keys()])].flatMap(path =>
    conditionally(path, snapshot.get(path)?.stat.version, texts.get(path)),
  )
  // The transaction writes all settings or none, so a single unchanged znode proves that it was not applied.
  const isUntouched = async () => {
    for (const path of texts.keys()) {
      const before = snapshot.get(path)?.stat.mzxid
      if (before !== undefined && (await zk.exists(path))?.mzxid === before) return true
    }
    return false
  }
  return commitSettings(zk, write.path, operations, isUntouched)
}

/**
 * Commits the operations. Returns false if they were not applied, in which case the caller must read the
 * znodes again and retry.
 */
export async function commitSettings(
  zk: ZooKeeper,
  path: string,
  operations: readonly Operation[],
  isUntouched?: () => Promise<boolean>,
): Promise<boolean> {
  try {
    return await commitOnce(zk, { path, operations, ...(isUntouched && { isUntouched }) })
  } catch (error) {
    if (!(error instanceof MultiError)) throw error
    const failed = operations[error.failedIndex]
    if (error.code === errorCode.NOAUTH && failed !== undefined && provesAbsence(failed))
      throw new ZooKeeperError(errorCode.NOAUTH, failed.path, {
        detail:
          'a setting without a znode can be compared only by a client that may create and delete that znode. Fix: first write the setting from a client that has the CREATE permission',
        cause: error,
      })
    if (!isCode(error, errorCode.NONODE, errorCode.NODEEXISTS, errorCode.BADVERSION)) throw error
    if (failed?.op === 'create' && error.code === errorCode.NONODE) await ensureParent(zk, failed.path)
    return false
  }
}

/**
 * Returns the operations for a conditional write. The operations fail unless the znode has the given version;
 * an undefined version means that the znode must not exist. If `data` is undefined, the operations only check
 * the condition.
 */
function conditionally(
  path: string,
  version: number | undefined,
  data: string | null | undefined,
): Operation[] {
  if (version !== undefined) {
    if (data === undefined) return [{ op: 'check', path, version }]
    return [data === null ? { op: 'delete', path, version } : { op: 'setData', path, data, version }]
  }
  if (typeof data === 'string') return [{ op: 'create', path, data }]
  // ZooKeeper has no operation that checks that a znode is absent, so create and delete the znode in one
  // transaction. The create fails if the znode exists, and readers never see the temporary znode.
  return [
    { op: 'create', path },
    { op: 'delete', path },
  ]
}

/** Whether the operation belongs to the create-and-delete pair that checks that a znode does not exist. */
function provesAbsence(operation: Operation): boolean {
  if (operation.op === 'delete') return operation.version === undefined
  return operation.op === 'create' && operation.data === undefined
}
