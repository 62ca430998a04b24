import type { Clock, Disk, Log, Network, Random } from '@vivarium/platform'
import type { Transport } from './alerts/transport.ts'
import type { LogFiles } from './collect/log-files.ts'
import type { ReadPage } from './collect/read-page.ts'

/** Everything through which the monitor reaches the outside. The optional parts default to those of this machine. */
export interface MonitorWorld {
  clock: Clock
  disk: Disk
  network: Network
  log: Log
  files: LogFiles
  random?: Random
  /** Delivers notifications and heartbeats. */
  transport?: Transport
  /** Reads the metrics of brokers. */
  readPage?: ReadPage
}
