import { Fifo } from '@vivarium/platform'
import { errorCode } from '@vivarium/zookeeper-protocol'
import type { Database } from '../storage/database.ts'
import type { LogListener } from '../storage/txn-log.ts'
import { Refusal } from '../writes/refusal.ts'
import type { Quorum } from './ordering.ts'

/** The quorum of a standalone server: a transaction is committed when it is durable on its disk. */
export class StandaloneQuorum implements Quorum, LogListener {
  readonly #database: Database
  readonly #commit: (zxid: bigint) => void
  #lastProposed = 0n
  #lastCommitted = 0n
  readonly #syncs = new Fifo<{ zxid: bigint; onSynced: () => void }>()

  constructor(database: Database, commit: (zxid: bigint) => void) {
    this.#database = database
    this.#commit = commit
  }

  propose(zxid: bigint, entry: Buffer): void {
    this.#lastProposed = zxid
    this.#database.append(zxid, entry, this)
  }

  durable(zxid: bigint): void {
    this.#lastCommitted = zxid
    this.#commit(zxid)
    for (let next = this.#syncs.peek(); next !== undefined && next.zxid <= zxid; next = this.#syncs.peek()) {
      this.#syncs.shift()
      next.onSynced()
    }
  }

  afterOutstanding(onSynced: () => void): void {
    if (this.#lastProposed === this.#lastCommitted) onSynced()
    else this.#syncs.push({ zxid: this.#lastProposed, onSynced })
  }

  afterConfirmation(onConfirmed: () => void): void {
    onConfirmed()
  }

  async isLoggedByQuorumOf(): Promise<boolean> {
    return false
  }

  reconfigure(): never {
    throw new Refusal(errorCode.UNIMPLEMENTED)
  }
}
