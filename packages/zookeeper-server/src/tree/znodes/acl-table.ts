import { type Acl, acl as aclRecord, encode, openAcl, vector } from '@vivarium/zookeeper-protocol'

interface Entry {
  readonly key: number
  readonly acl: readonly Acl[]
  readonly bytes: string
  users: number
}

/** The key of the open ACL, which snapshots do not store. */
const openKey = -1

/** Stores equal ACLs only once, under a key of this process, while any znode uses them. */
export class AclTable {
  readonly #byBytes = new Map<string, Entry>()
  readonly #byKey = new Map<number, Entry>()
  #nextKey = 1

  /** Returns the key of an ACL, and increments its reference count. */
  acquire(acl: readonly Acl[]): number {
    if (isOpen(acl)) return openKey
    const bytes = encode(aclVector, acl as Acl[]).toString('latin1')
    let entry = this.#byBytes.get(bytes)
    if (entry === undefined) {
      // Copy the strings, because they may refer to a received buffer.
      entry = { key: this.#nextKey++, acl: structuredClone(acl), bytes, users: 0 }
      this.#byBytes.set(bytes, entry)
      this.#byKey.set(entry.key, entry)
    }
    entry.users++
    return entry.key
  }

  /** Increments the reference count of this key. */
  retain(key: number): void {
    if (key !== openKey) this.#byKey.get(key)!.users++
  }

  /** Decrements the reference count of this key. */
  release(key: number): void {
    const entry = this.#byKey.get(key)
    if (entry === undefined || --entry.users > 0) return
    this.#byKey.delete(key)
    this.#byBytes.delete(entry.bytes)
  }

  /** The ACL of a key that is in use. */
  get(key: number): readonly Acl[] {
    return key === openKey ? openAcl : this.#byKey.get(key)!.acl
  }

  /** Every ACL in use but the open one. */
  entries(): { key: number; acl: readonly Acl[] }[] {
    return [...this.#byKey.values()]
  }

  clear(): void {
    this.#byBytes.clear()
    this.#byKey.clear()
    this.#nextKey = 1
  }
}

const aclVector = vector(aclRecord)

function isOpen(acl: readonly Acl[]): boolean {
  if (acl === openAcl) return true
  const [only] = acl
  return acl.length === 1 && only!.perms === 31 && only!.id.scheme === 'world' && only!.id.id === 'anyone'
}
