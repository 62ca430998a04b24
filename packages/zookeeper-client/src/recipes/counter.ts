import { errorCode } from '@vivarium/zookeeper-protocol'
import { describe } from '../arguments.ts'
import type { Operation } from '../multi.ts'
import { ignore, isCode, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { commitOnce } from './receipts.ts'
import { inTurnFor } from './turns.ts'
import { ensureParent } from './znodes.ts'

/**
 * Adds `amount` to a counter, and returns the new value. A new counter starts at 0. The addition is applied
 * exactly once, even across a failover.
 *
 * Compatible with Curator's `DistributedAtomicLong`.
 *
 * @throws {UnknownOutcomeError} If the connection breaks during the write, and the client cannot find out
 *   within the session timeout whether the write was applied. The error code is CONNECTIONLOSS.
 * @throws {TypeError} If `amount` is not a bigint.
 * @example const invoiceNumber = await addToCounter(zk, '/counters/invoices', 1n)
 */
export async function addToCounter(zk: ZooKeeper, path: string, amount: bigint): Promise<bigint> {
  if (typeof amount !== 'bigint')
    throw new TypeError(`the amount to add to ${path} is ${describe(amount)}; it takes a bigint such as 1n`)
  return await inTurnFor(zk, path, () => add(zk, path, amount))
}

async function add(zk: ZooKeeper, path: string, amount: bigint): Promise<bigint> {
  for (;;) {
    const found = await read(zk, path)
    const value = BigInt.asIntN(64, decode(path, found?.data ?? null) + amount)
    const data = encode(value)
    const operation: Operation =
      found === undefined
        ? { op: 'create', path, data }
        : { op: 'setData', path, data, version: found.stat.version }
    const isUntouched = async () => (await zk.exists(path))?.mzxid === found?.stat.mzxid
    try {
      const write = { path, operations: [operation], isUntouched, timeoutMs: zk.sessionTimeoutMs }
      if (await commitOnce(zk, write)) return value
    } catch (error) {
      // These errors are retried. They mean that another client changed the counter first, or that the parent
      // znode must be created.
      if (!isCode(error, errorCode.BADVERSION, errorCode.NODEEXISTS, errorCode.NONODE)) throw error
      if (isCode(error, errorCode.NONODE)) await ensureParent(zk, path)
    }
  }
}

/**
 * Returns the current value of a counter, or 0 if the counter does not exist.
 *
 * @throws {Error} If the znode holds data that is not an 8-byte counter.
 * @example console.log(await readCounter(zk, '/counters/invoices'))
 */
export async function readCounter(zk: ZooKeeper, path: string): Promise<bigint> {
  return decode(path, (await read(zk, path))?.data ?? null)
}

function read(zk: ZooKeeper, path: string) {
  return persist(zk, () => zk.getData(path)).catch(ignore(errorCode.NONODE))
}

function encode(value: bigint): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(value)
  return bytes
}

function decode(path: string, data: Buffer | null): bigint {
  if (data === null || data.length === 0) return 0n
  if (data.length !== 8)
    throw new Error(`${path} is not a counter: a counter has 8 bytes, not ${data.length}`)
  return data.readBigInt64BE()
}
