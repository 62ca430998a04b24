import { errorCode, opCode } from '@vivarium/zookeeper-protocol'
import { type Dialect, type SeenRequest, unknownRequest } from './request-gate.ts'

const names = new Map<number, string>(Object.entries(opCode).map(([name, code]) => [code, name]))
const notificationXid = -1
const requestHeaderBytes = 8

export const zooKeeperRequests: ReadonlySet<string> = new Set(['connect', ...names.values()])

export const zooKeeperErrors: ReadonlySet<string> = new Set(Object.keys(errorCode))

/** Decodes a ZooKeeper client's requests, so that faults can be injected. */
export class ZooKeeperDialect implements Dialect {
  client = ''
  #isConnected = false
  #zxid = 0n

  read(frame: Buffer): SeenRequest {
    if (!this.#isConnected) {
      this.#isConnected = true
      this.client = 'ZooKeeper client'
      return { name: 'connect', isAnswered: true, refusal: () => refusedSession }
    }
    if (frame.length < requestHeaderBytes) return unknownRequest
    const xid = frame.readInt32BE(0)
    return {
      name: names.get(frame.readInt32BE(4)) ?? '',
      isAnswered: true,
      refusal: error => {
        const reply = Buffer.alloc(20)
        reply.writeInt32BE(16, 0)
        reply.writeInt32BE(xid, 4)
        reply.writeBigInt64BE(this.#zxid, 8)
        reply.writeInt32BE(errorCode[error as keyof typeof errorCode], 16)
        return reply
      },
    }
  }

  isAnswer(head: Buffer, length: number): boolean {
    if (head.readInt32BE(0) === notificationXid) return false
    // The first response contains the session instead of a reply.
    if (this.#zxid !== 0n || length !== sessionBytes) this.#zxid = head.readBigInt64BE(4)
    return true
  }
}

/** Length of the response that contains the session. */
const sessionBytes = 37

/** Tells a client that its session has expired. */
const refusedSession = Buffer.alloc(4 + sessionBytes)
refusedSession.writeInt32BE(sessionBytes, 0)
refusedSession.writeInt32BE(16, 20)
