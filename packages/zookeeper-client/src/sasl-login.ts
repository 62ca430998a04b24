import { ByteReader } from '@vivarium/bytes'
import type { Random } from '@vivarium/platform'
import {
  type Credentials,
  DigestClient,
  DigestError,
  digestServices,
  encode,
  errorCode,
  errorName,
  getSaslRequest,
  replyHeader,
  setSaslResponse,
} from '@vivarium/zookeeper-protocol'

/** The authentication on one connection, before the session uses it. */
export class SaslLogin {
  readonly #client: DigestClient
  readonly #send: (body: Buffer) => void

  /** Begins at once. `send` sends a request with opcode `sasl`. */
  constructor(credentials: Credentials, random: Random, send: (body: Buffer) => void) {
    this.#client = new DigestClient(digestServices.client, credentials, random.bytes(24).toString('base64'))
    this.#send = send
    this.#sendToken(Buffer.alloc(0))
  }

  /** Takes the server's reply. Returns whether authentication is complete. Throws a DigestError if it has failed. */
  take(frame: Buffer): boolean {
    const reader = new ByteReader(frame)
    const { err } = replyHeader.read(reader)
    if (err !== errorCode.OK) throw new DigestError(`the server refused the login (${errorName(err)})`)
    const answer = this.#client.take(setSaslResponse.read(reader).token)
    if (answer === null) return true
    this.#sendToken(answer)
    return false
  }

  #sendToken(token: Buffer): void {
    this.#send(encode(getSaslRequest, { token }))
  }
}
