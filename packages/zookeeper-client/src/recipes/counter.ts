import { errorCode } from '@vivarium/zookeeper-protocol'
import { ignore, isCode, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { createBelowContainers } from './queue-nodes.ts'

/**
 * Adds to a counter and returns the new value. The counter starts at 0. Rejects with CONNECTIONLOSS if the connection broke and it
 * is unknown whether the value was added.
 *
 *     const invoiceNumber = await addToCounter(zk, '/counters/invoices', 1n)
 *
 * Compatible with Curator's `DistributedAtomicLong`.
 */
export async function addToCounter(zk: ZooKeeper, path: string, amount: bigint): Promise<bigint> {
  for (;;) {
    try {
      const { data, stat } = await persist(zk, () => zk.getData(path))
      const value = BigInt.asIntN(64, decode(data) + amount)
      await zk.setData(path, encode(value), stat.version)
      return value
    } catch (error) {
      if (isCode(error, errorCode.NONODE)) {
        // Another client may win the race.
        const creating = createBelowContainers(zk, path, encode(amount), 'persistent')
        if (await creating.catch(ignore(errorCode.NODEEXISTS))) return BigInt.asIntN(64, amount)
      } else if (!isCode(error, errorCode.BADVERSION)) throw error
    }
  }
}

/**
 * Returns the current value.
 *
 *     console.log(await readCounter(zk, '/counters/invoices'))
 */
export async function readCounter(zk: ZooKeeper, path: string): Promise<bigint> {
  const found = await persist(zk, () => zk.getData(path)).catch(ignore(errorCode.NONODE))
  return decode(found?.data ?? null)
}

function encode(value: bigint): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(BigInt.asIntN(64, value))
  return bytes
}

function decode(data: Buffer | null): bigint {
  if (data === null || data.length === 0) return 0n
  if (data.length !== 8) throw new Error(`a counter has 8 bytes, not ${data.length}`)
  return data.readBigInt64BE()
}
