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
 * The persistent identity of an instance. Only one running instance holds an identity at a time. After a
 * crash, the next holder reuses two ids of its predecessor. Reusing the transactional id aborts the
 * predecessor's open transaction. Reusing the member id saves the group from waiting for the session timeout.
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
 * Returns the id of a static member. The id is a hash of `applicationId` and `instanceId`, so it differs for
 * each such pair, and does not depend on anything stored on disk.
 */
export function staticId(applicationId: string, instanceId: string): string {
  return createHash('sha256').update(`${applicationId} ${instanceId}`).digest('hex').slice(0, 32)
}
