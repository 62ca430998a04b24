/**
 * Leases keep a backup from being pruned while someone reads it.
 *
 * A reader may be connected to another cluster or to none, so the lock in ZooKeeper cannot protect the backup
 * that is being read. The reader writes the object `lease.BACKUP.HOLDER.EXPIRY` instead. A lease expires, so
 * a reader that was killed does not protect its backup indefinitely. The expiry time is part of the name, so
 * the pruner needs only one listing to learn which backups are protected.
 *
 * A reader writes its lease and then reads the manifest. The pruner removes a manifest and then lists the
 * leases again. If the two race, at least one of them therefore notices: either the reader finds no manifest
 * and fails before it reads any data, or the pruner finds the lease and puts the manifest back.
 */
import { contentOf } from '@vivarium/log-storage/internal'
import { type Clock, type Random, sleep } from '@vivarium/platform'
import { BackupError } from '../backup-error.ts'
import type { Reporter } from '../reporter.ts'
import type { Backup } from './format.ts'
import { manifestName } from './object-names.ts'
import type { Repository } from './repository.ts'

/** Everything that reading a backup needs. */
export interface RepositoryAccess {
  readonly repository: Repository
  readonly reporter: Reporter
  readonly clock: Clock
  readonly random: Random
}

interface LeaseOptions {
  /**
   * A name that stays the same across the attempts of a resumable task, such as a restore. If it is set and
   * the task fails, the lease keeps protecting the backup until a retry succeeds or the lease expires.
   */
  resumableAs?: string
}

/**
 * The duration of a lease. It gives an operator time to notice an interrupted restore, and tolerates clock
 * skew.
 */
const leaseMs = 24 * 3_600_000
const renewalMs = 3_600_000

/**
 * Calls `read` with the backup `wanted`, or with the newest backup if `wanted` is null. A lease protects the
 * backup from pruning until `read` has finished.
 */
export async function withLeasedBackup<T>(
  { repository, reporter, clock, random }: RepositoryAccess,
  wanted: string | null,
  read: (backup: Backup) => Promise<T>,
  { resumableAs }: LeaseOptions = {},
): Promise<T> {
  const { store, address } = repository
  const id = await repository.resolveId(wanted)
  const prefix = `lease.${id}.${resumableAs ?? random.bytes(8).toString('hex')}.`
  // A failure to write the lease is only a warning, because a restore must also work with read-only access to
  // the repository.
  const writeLease = () =>
    store
      .put(`${prefix}${Math.floor(clock.wallMs()) + leaseMs}`, contentOf(Buffer.from(id)))
      .catch((error: Error) =>
        reporter.warn(
          `Backup ${id} is not protected from pruning while it is read, because no lease can be written to ${address}: ${error.message}`,
        ),
      )
  const finished = new AbortController()
  const keepRenewing = async () => {
    for (;;) {
      await sleep(clock, renewalMs, finished.signal)
      if (finished.signal.aborted) return
      await writeLease()
    }
  }
  await writeLease()
  const renewing = keepRenewing()
  let keepsLease = false
  try {
    return await read(await readLeased(repository, id))
  } catch (error) {
    if (error instanceof BackupError && !(await repository.has(manifestName(id))))
      throw justPruned(repository, id)
    keepsLease = resumableAs !== undefined
    throw error
  } finally {
    finished.abort()
    await renewing
    if (!keepsLease)
      await store
        .list(prefix)
        .then(names => store.remove(names))
        .catch((error: Error) =>
          reporter.warn(
            `Backup ${id} cannot be pruned for a day, because its lease could not be removed: ${error.message}`,
          ),
        )
  }
}

/**
 * Reads the manifest of a leased backup. A concurrent pruner may remove the manifest, see the lease, and put
 * the manifest back. A failed read is therefore retried once if the manifest exists afterwards.
 */
async function readLeased(repository: Repository, id: string): Promise<Backup> {
  try {
    return await repository.read(id)
  } catch (error) {
    if (!(error instanceof BackupError)) throw error
    if (!(await repository.has(manifestName(id)))) throw justPruned(repository, id)
    return repository.read(id)
  }
}

function justPruned({ address }: Repository, id: string): BackupError {
  return new BackupError(`Backup ${id} has just been pruned from ${address}. Fix: choose another backup`)
}

export async function listLeases({ store }: Repository) {
  return (await store.list('lease.')).flatMap(name => {
    const match = /^lease\.(\w+)\.[\w-]+\.(\d{1,15})(\.incomplete)?$/.exec(name)
    return match === null ? [] : { name, backupId: match[1]!, expiresMs: Number(match[2]) }
  })
}
