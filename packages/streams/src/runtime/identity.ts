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
 * The identity of an instance, which one live instance holds at a time. After a crash, the next holder takes
 * over its predecessor's transactional id, which aborts the open transaction, and its member id, so that the
 * group does not wait for the session timeout.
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
 * The id of a static member, which is the same on any disk. Hashed, so that no two pairs of names give the
 * same id.
 */
export function staticId(applicationId: string, instanceId: string): string {
  return createHash('sha256').update(`${applicationId} ${instanceId}`).digest('hex').slice(0, 32)
}
