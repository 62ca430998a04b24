import { ByteReader, MalformedBytesError } from '@vivarium/bytes'
import type { Steps } from '@vivarium/platform/internal/base'
import {
  checkVersionRequest,
  createRequest,
  createSessionTxn,
  createTtlRequest,
  deleteContainerRequest,
  deleteRecursiveRequest,
  deleteRequest,
  errorCode,
  extensionOpCode,
  opCode,
  permission,
  type ReconfigRequest,
  readMultiRequest,
  reconfigRequest,
  setAclRequest,
  setDataRequest,
  type TxnHeader,
} from '@vivarium/zookeeper-protocol'
import type { SessionTracker } from '../sessions/session-tracker.ts'
import { configPath, type DataTree } from '../tree/data-tree.ts'
import { type Entry, encodeEntry, type MultiPart, type Txn } from '../tree/txn.ts'
import { Checks, checkData, checkedVersion, checkPath, type WriteContext } from './checks.ts'
import { codeInMulti, create } from './create.ts'
import { deleteExpired, deleteOne, deleteRecursively, recordDelete } from './delete.ts'
import { deleteLargeSession } from './large-session.ts'
import { PendingChanges } from './pending-changes.ts'
import { Refusal } from './refusal.ts'
import type { OrderedWrite, WriteOptions, WriteRequest } from './write-request.ts'

/** A transaction with its zxid, ready to be proposed. */
export interface Prepared extends Entry {
  /** Its bytes. */
  readonly entry: Buffer
  /** The owner of its request. */
  readonly owner: unknown
}

interface PrepareOptions extends WriteOptions {
  /**
   * Returns the text of the configuration that a reconfig request asks for, or throws a Refusal. The function
   * is null if reconfiguration is disabled (`reconfigEnabled`).
   */
  reconfigure: ((request: ReconfigRequest, zxid: bigint) => string) | null
  /** Whether a client may reconfigure the ensemble; null if the ACL of /zookeeper/config decides. */
  mayReconfigure?: (identities: WriteRequest['identities']) => boolean | null
}

/**
 * Turns requests into transactions, on the leader or a standalone server. Writes are checked only here. The
 * checks use the tree as it will be after all pending proposals are applied. Every request gets a zxid, even
 * a rejected one, and every server can apply the resulting transaction at any later time.
 */
export class Preparer {
  readonly #tree: DataTree
  readonly #sessions: SessionTracker
  readonly #options: PrepareOptions
  readonly #pending: PendingChanges
  readonly #checks: Checks
  readonly #context: WriteContext
  #lastZxid: bigint
  #lastMs = 0
  #lastTime = 0n

  constructor(tree: DataTree, sessions: SessionTracker, lastZxid: bigint, options: PrepareOptions) {
    this.#tree = tree
    this.#sessions = sessions
    this.#options = options
    this.#pending = new PendingChanges(tree, options)
    this.#checks = new Checks(tree, sessions, this.#pending, options)
    this.#context = { checks: this.#checks, pending: this.#pending, options }
    this.#lastZxid = lastZxid
  }

  /** Call when a transaction was applied to the tree. */
  applied(zxid: bigint): void {
    this.#pending.applied(zxid)
  }

  prepare(request: WriteRequest, wallMs: number): Prepared {
    const write = { request, zxid: this.#nextZxid(), wallMs }
    let txn: Txn
    try {
      txn = this.#txnOf(write)
    } catch (error) {
      txn = { type: 'error', err: codeOf(error) }
    }
    return this.#encode(write, txn)
  }

  /** Returns the transaction that rejects a request with the error code `err`. */
  refuse(request: WriteRequest, err: number, wallMs: number): Prepared {
    return this.#encode({ request, zxid: this.#nextZxid(), wallMs }, { type: 'error', err })
  }

  /** Returns the error code that a reconfig request would get now, or null. Changes nothing. */
  checkReconfig(request: WriteRequest): number | null {
    try {
      this.#checkedConfiguration(request, this.#lastZxid + 1n)
      return null
    } catch (error) {
      return codeOf(error)
    }
  }

  /** An upper bound for the number of znodes that the end of this session would delete. */
  maxEphemeralsOf(sessionId: bigint): number {
    return this.#pending.maxEphemeralsOf(sessionId)
  }

  /**
   * Prepares a closeSession in steps. All earlier transactions must be applied, and no later one may be
   * prepared until this one is applied.
   */
  *prepareLargeClose(request: WriteRequest, wallMs: number): Steps<Prepared> {
    const zxid = this.#nextZxid()
    this.#markClosing(request.sessionId)
    const paths = yield* deleteLargeSession(this.#tree, request.sessionId, zxid, this.#context)
    return this.#encode({ request, zxid, wallMs }, this.#closeTxn(paths))
  }

  /** Gives the next transaction the first zxid of a later epoch. Only a standalone server may do that. */
  skipToEpoch(epoch: bigint): void {
    if (epoch << 32n > this.#lastZxid) this.#lastZxid = epoch << 32n
  }

  #nextZxid(): bigint {
    // `asIntN` lets the compiler add in a register, which is faster than a call into the runtime.
    this.#lastZxid = BigInt.asIntN(64, this.#lastZxid + 1n)
    return this.#lastZxid
  }

  #encode({ request, zxid, wallMs }: OrderedWrite, txn: Txn): Prepared {
    const header: TxnHeader = {
      clientId: request.sessionId,
      cxid: request.xid,
      zxid,
      time: this.#timeOf(wallMs),
      type: loggedCode(txn, request.opCode),
    }
    const digest = this.#options.digests && txn.type !== 'error' ? this.#pending.digest : null
    return { header, txn, digest, entry: encodeEntry(header, txn, digest), owner: request.owner }
  }

  /** Converts the time once for all writes of a millisecond. */
  #timeOf(wallMs: number): bigint {
    if (wallMs !== this.#lastMs) {
      this.#lastMs = wallMs
      this.#lastTime = BigInt(wallMs)
    }
    return this.#lastTime
  }

  #txnOf(write: OrderedWrite): Txn {
    const { request } = write
    switch (request.opCode) {
      case opCode.createSession:
        return { type: 'createSession', ...createSessionTxn.read(request.body.reader()) }
      case opCode.closeSession:
        return this.#closeSession(write)
      case opCode.multi:
        return this.#multi(write)
      case opCode.reconfig:
        return this.#reconfigure(write)
      case extensionOpCode.deleteRecursive: {
        const { path } = deleteRecursiveRequest.read(request.body.reader())
        return deleteRecursively(write, path, this.#context)
      }
      default:
        return this.#single(write, request.opCode, request.body.reader())
    }
  }

  /** Checks an operation that may also be part of a multi. */
  #single(write: OrderedWrite, code: number, reader: ByteReader): Txn {
    switch (code) {
      case opCode.setData:
        return this.#setData(write, reader)
      case opCode.create:
      case opCode.create2:
      case opCode.createContainer:
        return create(write, code, createRequest.read(reader), 0n, this.#context)
      case opCode.createTTL: {
        const { ttl, ...request } = createTtlRequest.read(reader)
        return create(write, code, request, ttl, this.#context)
      }
      case opCode.delete: {
        const { path, version } = deleteRequest.read(reader)
        return deleteOne(write, path, version, this.#context)
      }
      case opCode.deleteContainer: {
        const { path } = deleteContainerRequest.read(reader)
        return deleteExpired(write, path, this.#context)
      }
      case opCode.setACL:
        return this.#setAcl(write, reader)
      case opCode.check: {
        const { path, version } = checkVersionRequest.read(reader)
        this.#checks.session(write.request)
        const node = this.#checks.named(path)
        this.#checks.access(node.acl, permission.READ, write.request)
        return { type: 'check', path, version: checkedVersion(node.version, version) }
      }
      default:
        throw new Refusal(errorCode.UNIMPLEMENTED)
    }
  }

  #setData({ request, zxid, wallMs }: OrderedWrite, reader: ByteReader): Txn {
    const { path, data, version } = setDataRequest.read(reader)
    this.#checks.session(request)
    const node = this.#checks.named(path)
    this.#checks.access(node.acl, permission.WRITE, request)
    checkData(path, data)
    this.#checks.quota(path, 0, (data?.length ?? 0) - Math.max(0, node.dataLength))
    const next = checkedVersion(node.version, version)
    const after = this.#pending.copyOf(node, data)
    after.version = next
    after.mzxid = zxid
    after.mtimeMs = wallMs
    this.#pending.set(path, zxid, node, after)
    return { type: 'setData', path, data, version: next, nodeDigest: after.digest }
  }

  #setAcl({ request, zxid }: OrderedWrite, reader: ByteReader): Txn {
    const { path, acl: given, version } = setAclRequest.read(reader)
    this.#checks.session(request)
    checkPath(path)
    const acl = this.#checks.storable(given, request)
    const node = this.#checks.existing(path)
    this.#checks.access(node.acl, permission.ADMIN, request)
    const next = checkedVersion(node.aversion, version)
    const after = this.#pending.copyOf(node)
    after.acl = acl
    after.aversion = next
    this.#pending.set(path, zxid, node, after)
    return { type: 'setAcl', path, acl, version: next }
  }

  #closeSession({ request: { sessionId }, zxid }: OrderedWrite): Txn {
    const paths = [...this.#pending.ephemeralsOf(sessionId)]
    for (const path of paths) recordDelete(path, zxid, this.#pending)
    this.#markClosing(sessionId)
    return this.#closeTxn(paths)
  }

  #markClosing(sessionId: bigint): void {
    const session = this.#sessions.get(sessionId)
    if (session !== undefined) session.isClosing = true
  }

  #closeTxn(paths: string[]): Txn {
    return { type: 'closeSession', paths: this.#options.closeSessionLists ? paths : null }
  }

  /** Returns the new data of the configuration's znode. */
  #checkedConfiguration(request: WriteRequest, zxid: bigint): Buffer {
    this.#checks.session(request)
    const { reconfigure, mayReconfigure } = this.#options
    if (reconfigure === null) throw new Refusal(errorCode.RECONFIGDISABLED)
    const isPermitted = mayReconfigure?.(request.identities) ?? null
    if (isPermitted === false) throw new Refusal(errorCode.NOAUTH)
    const data = Buffer.from(reconfigure(reconfigRequest.read(request.body.reader()), zxid))
    const node = this.#checks.existing(configPath)
    if (isPermitted === null) this.#checks.access(node.acl, permission.WRITE, request)
    return data
  }

  #reconfigure({ request, zxid, wallMs }: OrderedWrite): Txn {
    const data = this.#checkedConfiguration(request, zxid)
    const node = this.#checks.existing(configPath)
    const after = this.#pending.copyOf(node, data)
    after.mzxid = zxid
    after.mtimeMs = wallMs
    this.#pending.set(configPath, zxid, node, after)
    return { type: 'setData', path: configPath, data, version: -1 }
  }

  #multi(write: OrderedWrite): Txn {
    this.#checks.session(write.request)
    const ops = readMultiRequest(write.request.body.reader())
    if (ops.some(op => op.type === opCode.getData || op.type === opCode.getChildren))
      throw new Refusal(errorCode.MARSHALLINGERROR)
    const codes = ops.map(codeInMulti)
    const parts: MultiPart[] = []
    try {
      this.#pending.allOrNothing(() => {
        for (const [index, code] of codes.entries())
          parts.push({ code, txn: this.#single(write, code, new ByteReader(ops[index]!.body)) })
      })
    } catch (error) {
      const err = codeOf(error)
      if (err === errorCode.SESSIONMOVED) throw error
      parts.push(failedPart(err))
      while (parts.length < ops.length) parts.push(failedPart(errorCode.RUNTIMEINCONSISTENCY))
    }
    return { type: 'multi', txns: parts }
  }
}

function failedPart(err: number): MultiPart {
  return { code: opCode.error, txn: { type: 'error', err } }
}

/** The opcode under which a transaction is logged. */
function loggedCode(txn: Txn, requested: number): number {
  if (txn.type === 'error') return opCode.error
  return txn.type === 'multi' ? opCode.multi : requested
}

/** Malformed requests get an error code. Any other exception is a bug. */
function codeOf(error: unknown): number {
  if (error instanceof Refusal) return error.code
  if (error instanceof MalformedBytesError) return errorCode.MARSHALLINGERROR
  throw error
}
