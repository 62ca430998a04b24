/**
 * Finds out whether a write was applied when its reply is lost.
 *
 * After CONNECTIONLOSS, the data alone often cannot tell. A queue item that is gone may have been taken by
 * another consumer, and a counter that has risen by one may have been raised by another client. So the
 * transaction also creates a receipt: an ephemeral znode with a unique name. The write was applied if and
 * only if the receipt exists.
 *
 *     /queues/mails/qn-0000000007     deleted  ┐ in one multi
 *     /queues/mails.receipt-<uuid>    created  ┘ and deleted as soon as the client knows the outcome
 *
 * The receipt is a sibling of the recipe's znode, because Curator would mistake a child for an item or a
 * setting. Recipes that list children leave receipts out.
 *
 * Invariants:
 * - A missing receipt proves something only in the session that would own it. If the session has expired, or
 *   the servers refuse the receipt, the caller's `isUntouched` may still prove that nothing was applied.
 *   Otherwise the outcome is reported as unknown, and never guessed.
 * - A write that the servers allow never fails because of its receipt.
 * - Receipts do not pile up. A client that may not delete a receipt creates no more receipts below that
 *   parent.
 * - The client checks for the receipt with a write request, because a read could be answered by a follower
 *   that lacks the transaction yet.
 */

import { errorCode, parentOf, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { abortable, warnOf, withDeadline } from '../abortable.ts'
import { ofRecipe } from '../default-acls.ts'
import { MultiError, type Operation } from '../multi.ts'
import { ignore, isCode, isTemporary, persist, recover } from '../persist.ts'
import { OversizedRequestError } from '../request-size.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { catchUp, removeOwn, uniqueId } from './znodes.ts'

/** The connection broke during a write, and the client cannot find out whether it was applied. */
export class UnknownOutcomeError extends ZooKeeperError {
  /**
   * The affected queue item, if `takeFromQueue` threw this error. It is unknown whether this client or
   * another client removed the item from the queue.
   */
  item: Buffer | null = null

  constructor(path: string, reason: string, cause?: unknown) {
    super(errorCode.CONNECTIONLOSS, path, {
      detail: `the connection broke, and the write may or may not have been applied: ${reason}`,
      ...(cause !== undefined && { cause }),
    })
  }
}

/**
 * Whether this is the name or the path of a receipt, such as `mails.receipt-<uuid>`. A receipt is a temporary
 * znode that is created together with a write, to prove that the write was applied.
 */
export function isReceipt(name: string): boolean {
  return /\.receipt-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(name)
}

/**
 * For each client, the parent znodes whose ACL lets the client create receipt znodes, but not delete them.
 * The client creates no further receipts there, because they would pile up.
 */
const parentsThatKeepReceipts = new WeakMap<ZooKeeper, Set<string>>()

interface Write {
  /**
   * The path of the queue, counter or configuration. The receipt znode is created as a sibling of this path.
   */
  path: string
  operations: readonly Operation[]
  /** Returns true if the znodes show that the write was not applied. */
  isUntouched?: () => Promise<boolean>
  /** Timeout for each wait for a connection to a server. */
  timeoutMs?: number | undefined
  signal?: AbortSignal | undefined
}

/**
 * Applies operations atomically, at most once. Returns false if the connection was lost and the operations
 * were not applied; the caller then reads again and retries. Rejects with a MultiError if an operation fails,
 * and with an UnknownOutcomeError if the client cannot find out whether the operations were applied.
 */
export async function commitOnce(zk: ZooKeeper, write: Write): Promise<boolean> {
  if (zk.state !== 'connected') {
    await abortable(zk, zk.connected(write.timeoutMs), write.signal)
    return false
  }
  const { sessionId } = zk
  const operations = ofRecipe(write.operations)
  let receipt: string | null = `${write.path}.receipt-${uniqueId(zk)}`
  if (parentsThatKeepReceipts.get(zk)?.has(parentOf(receipt) ?? '/')) receipt = null
  try {
    try {
      if (receipt !== null)
        await zk.multi([...operations, { op: 'create', path: receipt, mode: 'ephemeral' }])
    } catch (error) {
      if (!isRefusalOfReceipt(error, write)) throw error
      receipt = null
    }
    if (receipt === null) await zk.multi(operations)
    discard(zk, receipt)
    return true
  } catch (error) {
    if (!isCode(error, errorCode.CONNECTIONLOSS)) {
      await recover(zk, error)
      return false
    }
    const isApplied = await outcomeOf(zk, write, receipt, sessionId)
    if (!isApplied && error instanceof OversizedRequestError) throw error
    return isApplied
  }
}

/**
 * Whether the transaction failed only because its receipt znode could not be created. An ACL or a quota may
 * forbid the znode, and a local session may be unable to own ephemeral znodes.
 */
function isRefusalOfReceipt(error: unknown, write: Write): boolean {
  if (isCode(error, errorCode.EPHEMERALONLOCALSESSION)) return true
  return error instanceof MultiError && error.failedIndex === write.operations.length && !isTemporary(error)
}

/** Waits until the client has reconnected, and returns whether the interrupted write was applied. */
async function outcomeOf(
  zk: ZooKeeper,
  write: Write,
  receipt: string | null,
  sessionId: bigint,
): Promise<boolean> {
  const { path, timeoutMs, signal } = write
  const inquiry = inquire(zk, write, receipt, sessionId)
  let outcome: boolean | null
  try {
    outcome = await withDeadline(zk, 'a server', { timeoutMs, signal }, deadline =>
      abortable(zk, inquiry, deadline),
    )
  } catch (error) {
    throw new UnknownOutcomeError(path, error instanceof Error ? error.message : String(error), error)
  }
  if (outcome !== null) return outcome
  throw new UnknownOutcomeError(
    path,
    receipt === null ? `the client may not create a receipt beside ${path}` : 'the session has expired since',
  )
}

/** Returns whether the write was applied, or null if that is unknown. */
async function inquire(
  zk: ZooKeeper,
  write: Write,
  receipt: string | null,
  sessionId: bigint,
): Promise<boolean | null> {
  if (receipt !== null) {
    let isMissing = false
    try {
      const found = await persist(zk, () => zk.setData(receipt, null)).catch(ignore(errorCode.NONODE))
      isMissing = found === undefined
    } finally {
      if (!isMissing) discard(zk, receipt)
    }
    if (!isMissing) return true
    if (zk.sessionId === sessionId) return false
  }
  if (write.isUntouched === undefined) return null
  await catchUp(zk)
  return (await persist(zk, write.isUntouched)) ? false : null
}

/**
 * Deletes a receipt znode without waiting for the reply. ZooKeeper processes a session's requests in order,
 * so this client's later requests do not see the receipt.
 */
function discard(zk: ZooKeeper, receipt: string | null): void {
  if (receipt === null) return
  removeOwn(zk, receipt).catch(error => {
    if (!isCode(error, errorCode.NOAUTH)) return warnOf(zk, error)
    const parent = parentOf(receipt) ?? '/'
    parentsThatKeepReceipts.set(zk, (parentsThatKeepReceipts.get(zk) ?? new Set<string>()).add(parent))
    zk.runtime.log.warnOnce(
      `the client may not delete its receipts below ${parent}, so it writes without them, and a lost reply can leave the outcome unknown. Grant it DELETE on ${parent}`,
    )
  })
}
