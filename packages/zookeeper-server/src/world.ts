import type { Clock, Disk, Log, Network, Random } from '@vivarium/platform'

/** The environment of a server: a real machine or a simulated one. */
export interface ServerWorld {
  clock: Clock
  random: Random
  disk: Disk
  network: Network
  log: Log
  /** Gets the audit log (`audit.enable`). Default: `log`. */
  auditLog?: Log
}
