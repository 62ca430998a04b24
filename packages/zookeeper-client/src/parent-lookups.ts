/**
 * Delays a create until the ACL of its parent is known, without changing the order of a session's calls.
 *
 * ZooKeeper's ACLs are not inherited, so a client that wants to protect the children of a protected znode has to ask
 * for the parent's ACL first. The calls that follow wait behind that lookup.
 *
 * Invariants:
 * - Calls reach the session in the order in which they were made, and never reach a later session.
 * - A lookup is sent after all earlier calls, so it sees their effects.
 * - Creates share a lookup only if they were waiting when its answer came, and no call between them can change an ACL.
 * - If a lookup fails, all waiting calls fail with it, as pipelined requests do when their connection breaks.
 */
import {
  type Acl,
  encode,
  errorCode,
  getAclRequest,
  getAclResponse,
  opCode,
  parentOf,
} from '@vivarium/zookeeper-protocol'
import type { Session } from './session.ts'

/** A znode whose ACL new znodes follow. The ACL is empty if the client may not read it. */
export interface Ancestor {
  readonly path: string
  readonly acl: readonly Acl[]
}

/** By the full path of a parent: that parent, or its nearest ancestor if it does not exist. */
export type Parents = ReadonlyMap<string, Ancestor>

export interface Call {
  readonly op: number
  /** The full paths of the parents whose ACLs the call needs. */
  readonly parents: readonly string[]
  send(found: Parents): void
  fail(code: number): void
}

const changingAcls: ReadonlySet<number> = new Set([opCode.setACL, opCode.delete, opCode.multi])
const none: Parents = new Map()

/** The calls of one session that wait for a lookup. */
export class ParentLookups {
  readonly #session: Session
  #waiting: Call[] = []

  constructor(session: Session) {
    this.#session = session
  }

  submit(call: Call): void {
    if (this.#waiting.length === 0 && call.parents.length === 0) return call.send(none)
    if (this.#waiting.push(call) === 1) this.#lookUpParents(call)
  }

  #lookUpParents({ parents }: Call): void {
    const calls = this.#waiting
    const found = new Map<string, Ancestor>()
    const wanted = new Set(parents)
    let areAllThere = true
    const lookUp = (parent: string, path: string) =>
      this.#session.request(opCode.getACL, encode(getAclRequest, { path }), (code, reader) => {
        // Another lookup of the same call has failed.
        if (calls !== this.#waiting) return
        const above = parentOf(path)
        if (code === errorCode.NONODE && above !== null) {
          // Another client may create the parent before the call arrives, and would follow the same rule.
          areAllThere = false
          return lookUp(parent, above)
        }
        if (code !== errorCode.OK && code !== errorCode.NOAUTH) return this.#failAll(code)
        found.set(parent, { path, acl: code === errorCode.OK ? getAclResponse.read(reader).acl : [] })
        if (found.size === wanted.size) this.#release(found, areAllThere)
      })
    for (const parent of wanted) lookUp(parent, parent)
  }

  /** Sends the first call, and those behind it that need no further lookup. */
  #release(found: Parents, canShare: boolean): void {
    const calls = this.#waiting
    let known = found
    let sent = 0
    for (const call of calls) {
      if (!call.parents.every(parent => known.has(parent))) break
      call.send(known)
      sent++
      if (!canShare || changingAcls.has(call.op)) known = none
    }
    calls.splice(0, sent)
    if (calls.length > 0) this.#lookUpParents(calls[0]!)
  }

  #failAll(code: number): void {
    const calls = this.#waiting
    this.#waiting = []
    for (const call of calls) call.fail(code)
  }
}
