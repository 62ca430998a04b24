import { decode, type TxnHeader, txnHeader } from '@vivarium/zookeeper-protocol'
import { adler32 } from '@vivarium/zookeeper-server/files'
import { ToolError } from '../tool/tool.ts'
import { ByteStream, EndOfFile } from './byte-stream.ts'

const magic = 'ZKLG'

/** A transaction in a log file. */
export interface LoggedTransaction {
  header: TxnHeader
  /** The bytes after the header: the transaction's record, and possibly a digest. */
  body: Buffer
  /** Header and body as they are in the file. */
  entry: Buffer
  /** Checksum as stored in the file. */
  checksum: bigint
  isDamaged: boolean
}

export interface TxnLog {
  databaseId: bigint
  version: number
  transactions: AsyncGenerator<LoggedTransaction>
}

/**
 * Opens a transaction log. Iteration over its transactions ends at the zero padding after the last
 * transaction, and throws if the last transaction is incomplete.
 */
export async function openTxnLog(path: string): Promise<TxnLog> {
  const stream = ByteStream.open(path)
  let head: Buffer
  try {
    head = await stream.take(16)
  } catch (error) {
    await stream[Symbol.asyncDispose]()
    if (error instanceof EndOfFile)
      throw new ToolError(`${path} is shorter than the header of a transaction log`)
    throw new ToolError(`Cannot read ${path}: ${(error as Error).message}`)
  }
  if (head.toString('latin1', 0, 4) !== magic)
    throw new ToolError(`Invalid magic number for ${path}: it is not a ZooKeeper transaction log`)
  return {
    databaseId: head.readBigInt64BE(8),
    version: head.readInt32BE(4),
    transactions: transactionsIn(stream),
  }
}

async function* transactionsIn(stream: ByteStream): AsyncGenerator<LoggedTransaction> {
  try {
    for (;;) {
      let checksum: bigint
      let entry: Buffer
      try {
        checksum = await stream.long()
        entry = (await stream.buffer()) ?? Buffer.alloc(0)
      } catch (error) {
        if (error instanceof EndOfFile) return
        throw error
      }
      // Servers preallocate the file with zeros.
      if (entry.length === 0) return
      const headerBytes = 32
      yield {
        header: decode(txnHeader, entry.subarray(0, headerBytes)),
        body: entry.subarray(headerBytes),
        entry,
        checksum,
        isDamaged: checksum !== BigInt(adler32(entry)),
      }
      const end = await stream.take(1).catch(() => null)
      if (end?.toString() !== 'B') throw new ToolError('Last transaction was partial.')
    }
  } finally {
    await stream[Symbol.asyncDispose]()
  }
}
