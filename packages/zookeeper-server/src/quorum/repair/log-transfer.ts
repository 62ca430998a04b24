import { ByteWriter, MalformedBytesError } from '@vivarium/bytes'
import type { Address, Clock, Connection, Network } from '@vivarium/platform'
import type { Sid } from '@vivarium/zab'
import { connectToAny } from '../addresses.ts'
import type { MemberLogins } from '../member-logins.ts'

// Lets a member with a corrupt log request the lost records from the other members. They answer on their
// election ports, even if they have no leader or their own logs are corrupt elsewhere. Apache's servers do
// not know this request and close the connection.

const logRequestProtocol = -66000n
export const logRequestBytes = 28
const timeoutMs = 5_000
/** Timeout for the receiver to read the records. */
export const sendLogTimeoutMs = 30_000
/** Largest corrupt range that is repaired with single records. */
export const maxSentLogBytes = 64 * 1024 * 1024

export interface LogRequest {
  sid: Sid
  /** The last transaction before the requested records. */
  before: bigint
  /** Size limit of the response. */
  maxBytes: number
}

export function encodeLogRequest({ sid, before, maxBytes }: LogRequest): Buffer {
  const writer = new ByteWriter(logRequestBytes)
  writer.int64(logRequestProtocol)
  writer.int64(sid)
  writer.int64(before)
  writer.int32(maxBytes)
  return writer.written()
}

/**
 * Parses the log request at the start of `bytes`. Returns null if more bytes are needed, and undefined if the
 * bytes belong to a different protocol.
 */
export function readLogRequest(bytes: Buffer): LogRequest | null | undefined {
  if (bytes.length < 8) return null
  if (bytes.readBigInt64BE(0) !== logRequestProtocol) return undefined
  if (bytes.length < logRequestBytes) return null
  const maxBytes = bytes.readInt32BE(24)
  if (maxBytes <= 0 || maxBytes > maxSentLogBytes)
    throw new MalformedBytesError(`a request for ${maxBytes} bytes of the log`)
  return { sid: bytes.readBigInt64BE(8), before: bytes.readBigInt64BE(16), maxBytes }
}

/** Answers a request with the length of the records and the records in the format of the log. */
export function sendRecords(connection: Connection, records: Buffer): void {
  const length = Buffer.alloc(4)
  length.writeInt32BE(records.length)
  connection.write(length)
  connection.write(records)
  connection.end()
}

/** The server sent no log records. Apache's servers never do. */
export class LogUnavailable extends Error {}

/** Asks one server for log records. Rejects with LogUnavailable. */
export async function fetchRecords(
  world: { network: Network; clock: Clock; logins: MemberLogins },
  addresses: readonly Address[],
  request: LogRequest,
): Promise<Buffer> {
  const { connection, address } = await connectToAny(world, addresses, { timeoutMs }).catch(error => {
    throw new LogUnavailable((error as Error).message)
  })
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let received = 0
    let length: number | null = null
    const timer = world.clock.after(timeoutMs, () => fail(`no response within ${timeoutMs} ms`))
    const end = () => {
      timer.cancel()
      connection.destroy()
    }
    const fail = (reason: string) => {
      end()
      reject(new LogUnavailable(reason))
    }
    const take = (chunk: Buffer) => {
      chunks.push(chunk)
      received += chunk.length
      if (length === null && received >= 4) length = Buffer.concat(chunks).readInt32BE(0)
      if (length === null) return
      if (length < 0 || length > request.maxBytes) return fail(`it announced ${length} bytes`)
      if (received < 4 + length) return
      end()
      resolve(Buffer.concat(chunks).subarray(4, 4 + length))
    }
    const listen = (rest: Buffer | null) => {
      connection.onClose = () => fail('it closed the connection, as Apache’s servers do')
      connection.onData = take
      if (rest !== null && rest.length > 0) take(rest)
    }
    connection.write(encodeLogRequest(request))
    if (!world.logins.isRequired) return listen(null)
    world.logins.logIn(connection, address.host, { done: listen, failed: error => fail(error.message) })
  })
}
