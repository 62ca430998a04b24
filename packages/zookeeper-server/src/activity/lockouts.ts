/**
 * Finds the clients that a changed ACL has locked out.
 *
 * A denial counts only if the znode's ACL before the change would have allowed that very request. So a client
 * that has always been denied, or that probes for a znode, never appears here.
 */
import { getOrInsert, keepNewest } from '@vivarium/platform/internal/base'
import { type Acl, type Id, opCode, parentOf, permission } from '@vivarium/zookeeper-protocol'
import { isAllowed } from '../access/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import { creations } from './traffic.ts'

interface Lockout {
  readonly client: string
  /** The znode whose ACL has changed. */
  readonly path: string
  readonly firstMs: number
  /** Whether an ACL would allow the denied request. */
  readonly isAllowedBy: (acl: readonly Acl[]) => boolean
  denials: number
  lastMs: number
}

type EarlierAcls = Map<string, { acl: readonly Acl[]; untilMs: number }[]>

const maxChanges = 5_000
const sweepMs = 60_000
const maxAclsPerZnode = 4
const maxLockouts = 100
/** Denials that begin later than this after a change are not attributed to it. */
const suspectMs = 60 * 60_000
/** A lockout is over when the client has not tried again for this long. */
const quietMs = 10 * 60_000

export class Lockouts {
  readonly #tree: DataTree
  /**
   * The first changes of the last hour, and the latest of the others. A recursive setAcl begins at the top, where
   * applications are denied first, so its later changes must not push out its first ones.
   */
  readonly #first: EarlierAcls = new Map()
  #latest: EarlierAcls = new Map()
  #sweepDueMs = 0
  readonly #lockouts = new Map<string, Lockout>()

  constructor(tree: DataTree) {
    this.#tree = tree
  }

  aclReplaced(path: string, acl: readonly Acl[], untilMs: number): void {
    const earlier = this.#earlierAclsOf(path)
    this.#first.delete(path)
    this.#latest.delete(path)
    if (this.#first.size >= maxChanges && untilMs >= this.#sweepDueMs) {
      this.#sweepDueMs = untilMs + sweepMs
      for (const [other, [last]] of this.#first)
        if (untilMs - last!.untilMs >= suspectMs) this.#first.delete(other)
    }
    const changes = this.#first.size < maxChanges ? this.#first : this.#latest
    changes.set(path, [{ acl, untilMs }, ...earlier].slice(0, maxAclsPerZnode))
    // Dropping one entry at a time is slow, because a Map searches past its deleted entries for the oldest one.
    if (this.#latest.size >= maxChanges) this.#latest = new Map(this.#latest.entries().drop(maxChanges / 2))
  }

  #earlierAclsOf(path: string) {
    return this.#first.get(path) ?? this.#latest.get(path) ?? []
  }

  denied(
    { host: client, identities }: { host: string; identities: readonly Id[] },
    request: { code: number; path: string },
    anySaslUser: string | null,
    nowMs: number,
  ): void {
    const { path, permissions } = guardOf(request)
    const isAllowedBy = (acl: readonly Acl[]) => isAllowed(acl, permissions, identities, anySaslUser)
    const key = `${client} ${permissions} ${path}`
    const wasAllowed = this.#earlierAclsOf(path).some(
      ({ acl, untilMs }) => (nowMs - untilMs < suspectMs || this.#lockouts.has(key)) && isAllowedBy(acl),
    )
    if (!wasAllowed) return
    const fresh = () => ({ client, path, firstMs: nowMs, isAllowedBy, denials: 0, lastMs: nowMs })
    const lockout = getOrInsert(this.#lockouts, key, fresh)
    lockout.denials++
    lockout.lastMs = nowMs
    keepNewest(this.#lockouts, maxLockouts)
  }

  /** Returns the lockouts that still hold. */
  current(nowMs: number): Lockout[] {
    for (const [key, { path, lastMs, isAllowedBy }] of this.#lockouts) {
      const acl = this.#tree.nodes.get(path)?.acl
      if (acl === undefined || isAllowedBy(acl) || nowMs - lastMs > quietMs) this.#lockouts.delete(key)
    }
    return [...this.#lockouts.values()]
  }
}

/** Returns the znode whose ACL decides about a request, and the permissions of which the request needs one. */
function guardOf({ code, path }: { code: number; path: string }): { path: string; permissions: number } {
  if (creations.has(code)) return { path: parentOf(path) ?? '/', permissions: permission.CREATE }
  if (code === opCode.delete) return { path: parentOf(path) ?? '/', permissions: permission.DELETE }
  if (code === opCode.setData) return { path, permissions: permission.WRITE }
  return { path, permissions: code === opCode.setACL ? permission.ADMIN : permission.READ }
}
