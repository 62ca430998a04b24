import { ByteReader } from '@vivarium/bytes'
import {
  buffer,
  decode,
  errorName,
  eventType,
  getChildrenResponse,
  opCode,
  readMultiRequest,
  readMultiResponse,
  specialXid,
  ustring,
  watcherEvent,
} from '@vivarium/zookeeper-protocol'
import { readFailoverQuestion } from '@vivarium/zookeeper-protocol/internal'
import type { Actor } from '../actor.ts'
import { brief } from '../brief.ts'
import type { Operation } from '../step.ts'

const namesByCode = (codes: Record<string, number>) =>
  new Map(Object.entries(codes).map(([name, code]) => [code, name]))
const operationNames = namesByCode(opCode)
const eventNames = namesByCode(eventType)

const requestHeaderBytes = 8
const responseHeaderBytes = 16

interface Wording {
  readonly names: RegExp
  readonly request: (body: ByteReader) => string
  /** Describes a successful response. */
  readonly result?: (body: ByteReader, request: ByteReader) => string
}

/** Describes the requests that do a program's work, as opposed to housekeeping such as heartbeats. */
const wordings: readonly Wording[] = [
  {
    names: /^create/,
    request: body => `created ${ustring.read(body)} with ${brief(buffer.read(body))}`,
    result(body, request) {
      const path = ustring.read(body)
      return path === ustring.read(request) ? '' : `, with the sequence number ${Number(path.slice(-10))}`
    },
  },
  { names: /^delete/, request: body => `deleted ${ustring.read(body)}` },
  { names: /^setData/, request: body => `set ${ustring.read(body)} to ${brief(buffer.read(body))}` },
  {
    names: /^getData/,
    request: body => `read ${ustring.read(body)}`,
    result: body => `: ${brief(buffer.read(body))}`,
  },
  { names: /^exists|^check$/, request: body => `checked ${ustring.read(body)}` },
  {
    names: /^getChildren/,
    request: body => `listed ${ustring.read(body)}`,
    result: body => `: ${brief(getChildrenResponse.read(body).children)}`,
  },
  {
    names: /^multi$/,
    request: body =>
      `atomically ${readMultiRequest(body)
        .map(({ type, body }) => describe(type, body))
        .join(', ')}`,
    result(body) {
      const error = readMultiResponse(body)
        .map(result => (result.type === -1 ? result.err : 0))
        .find(Boolean)
      return error === undefined ? '' : ` (failed: ${errorName(error)})`
    },
  },
]

const nameOf = (type: number) => operationNames.get(type) ?? 'ZooKeeper'
const wordingOf = (type: number) => wordings.find(({ names }) => names.test(nameOf(type)))

function describe(type: number, body: Buffer): string {
  return wordingOf(type)?.request(new ByteReader(body)) ?? `sent a ${nameOf(type)} request`
}

/**
 * Whether a connection's first bytes ask about the servers' health instead of opening a session. The reply to
 * such an inquiry is plain text.
 */
export function isInquiry(bytes: Buffer): boolean {
  const isFourLetterWord = /^[a-z]{4}/.test(bytes.toString('latin1', 0, 4))
  return isFourLetterWord || readFailoverQuestion(bytes.subarray(4)) !== null
}

/** Reads the requests and responses of one connection to a ZooKeeper server. */
export class ZooKeeperOperations {
  readonly #actor: Actor
  readonly #waiting = new Map<number, (response: Buffer) => Operation>()
  #isConnecting = true

  constructor(actor: Actor) {
    this.#actor = actor
  }

  request(frame: Buffer): Operation {
    if (this.#isConnecting) {
      this.#actor.extendSession(frame.readInt32BE(12))
      return { name: 'connect', isWork: false, text: () => 'connected to ZooKeeper' }
    }
    const type = frame.readInt32BE(4)
    const body = frame.subarray(requestHeaderBytes)
    const wording = wordingOf(type)
    let delivered: Buffer | null = null
    const outcome = () => {
      if (delivered === null) return ' (failed: no response)'
      const error = delivered.readInt32BE(12)
      if (error !== 0) return ` (failed: ${errorName(error)})`
      return (
        wording?.result?.(new ByteReader(delivered.subarray(responseHeaderBytes)), new ByteReader(body)) ?? ''
      )
    }
    const operation = {
      name: nameOf(type),
      isWork: wording !== undefined,
      text: () => describe(type, body),
      outcome,
    }
    this.#waiting.set(frame.readInt32BE(0), response => ({
      ...operation,
      onDelivered() {
        delivered = response
      },
    }))
    return operation
  }

  /** Describes a response. Returns undefined for the session handshake and for watch events. */
  response(frame: Buffer): Operation | undefined {
    const actor = this.#actor
    if (this.#isConnecting) {
      this.#isConnecting = false
      actor.run.losses.sessionOpened(actor, frame.readBigInt64BE(8))
      return undefined
    }
    const xid = frame.readInt32BE(0)
    if (xid === specialXid.notification) {
      const { type, path } = decode(watcherEvent, frame.subarray(responseHeaderBytes))
      actor.did(() => `was notified of ${eventNames.get(type)} for ${path}`)
    }
    const finish = this.#waiting.get(xid)
    this.#waiting.delete(xid)
    return finish?.(frame)
  }
}
