import { createHash } from 'node:crypto'

/** The data that an instance leaves for its successor. */
export interface IdentityRecord {
  /** The suffix of its transactional id. */
  readonly id: string
  /** Its member id in the application's group; '' if it has none. */
  readonly memberId: string
  /** Transactional ids of all members in its last assignment. */
  readonly producers: readonly string[]
}

/**
 * The persistent identity of an instance. Only one running instance holds it at a time. After a crash, the
 * next holder reuses two ids of its predecessor: the transactional id, which aborts the open transaction, and
 * the member id, so that the group does not wait for the session timeout.
 */
export interface Identity {
  /** The record of a predecessor that did not shut down gracefully; otherwise null. */
  readonly inherited: IdentityRecord | null
  /** Stores the record for a successor. Null if there is nothing to take over. */
  save(record: IdentityRecord | null): void
  release(): void
}

/** The identity of an instance without a state folder. */
export const transientIdentity: Identity = { inherited: null, save: () => {}, release: () => {} }

/**
 * Returns the id of a static member. It depends only on the two names, not on anything stored on disk. It is
 * a hash, so that different pairs of names give different ids.
 */
export function staticId(applicationId: string, instanceId: string): string {
  return createHash('sha256').update(`${applicationId} ${instanceId}`).digest('hex').slice(0, 32)
}
