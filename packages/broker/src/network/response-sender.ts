import type { MessageWriter } from '@vivarium/kafka-protocol'
import type { Clock, Connection } from '@vivarium/platform'
import type { Sender, UnsentBytes } from '@vivarium/platform/internal/base'
import { guaranteedBytes, type ResponseMemory, type ResponseParts } from '../requests/response-memory.ts'
import { sendWithStored } from './stored-records.ts'

/** The length and the correlation id, which differ between responses with equal bodies. */
const headBytes = 8

/** Writes a connection's encoded responses, and counts them in the bound on unread bytes. */
export class ResponseSender {
  readonly #connection: Connection
  readonly #memory: ResponseMemory
  readonly #unsent: UnsentBytes
  readonly #owner: Sender

  constructor(connection: Connection, memory: ResponseMemory, unsent: UnsentBytes, owner: Sender) {
    this.#connection = connection
    this.#memory = memory
    this.#unsent = unsent
    this.#owner = owner
  }

  /** Releases `parts` as soon as nothing refers to them any more. */
  send(writer: MessageWriter, parts: ResponseParts | null): void {
    const isLarge = writer.totalLength > guaranteedBytes
    if (isLarge && parts === null && !this.#memory.isForPeer && this.#unsent.isScarce)
      this.#sendShared(writer)
    else this.#sendOwn(writer, parts)
  }

  /** Like `send`, for a response whose records are still in files. */
  sendStored(writer: MessageWriter, parts: ResponseParts, clock: Clock): Promise<void> {
    return sendWithStored(this.#connection, writer.pieces(), parts, clock).then(() =>
      this.#wrote(writer, parts),
    )
  }

  #sendShared(writer: MessageWriter): void {
    const [first, ...others] = writer.pieces()
    const pieces = [first!.subarray(0, headBytes), first!.subarray(headBytes), ...others]
    const forcedBytes = this.#memory.hasRoomFor(writer.totalLength) ? 0 : writer.totalLength
    this.#unsent.writeShared(this.#connection, pieces, this.#owner, forcedBytes)
  }

  #sendOwn(writer: MessageWriter, parts: ResponseParts | null): void {
    const pieces = writer.pieces()
    const last = pieces.pop()!
    // A response that consists of a single piece holds copies of its records, so their buffers can be
    // released at once. The buffers of a large response are kept nevertheless, so that the response counts
    // against the memory limit until the client has read it.
    if (pieces.length === 0 && (parts === null || last.length <= guaranteedBytes)) {
      parts?.release()
      this.#connection.writeNow(last)
    } else {
      for (const piece of pieces) this.#connection.write(piece)
      this.#connection.write(last, parts === null ? undefined : () => parts.release())
    }
    this.#wrote(writer, parts)
  }

  #wrote({ totalLength }: MessageWriter, parts: ResponseParts | null): void {
    parts?.endReservation()
    if (!this.#memory.isForPeer) this.#unsent.wrote(this.#connection, totalLength, this.#owner)
  }
}
