import type { LogFiles } from '@vivarium/log-feed'
import type { Clock, Disk, Log, Network, Random } from '@vivarium/platform'
import type { Transport } from './alerts/transport.ts'
import type { ReadPage } from './collect/read-page.ts'

/** The monitor's dependencies on the outside world. The optional ones default to the real implementations. */
export interface MonitorWorld {
  clock: Clock
  disk: Disk
  network: Network
  log: Log
  files: LogFiles
  /**
   * The network used for remote logs and for the peer monitor. It authenticates connections with the shared
   * secret. Defaults to `network`.
   */
  secretNetwork?: Network
  random?: Random
  /** Delivers notifications and heartbeats. */
  transport?: Transport
  /** Reads the metrics of brokers. */
  readPage?: ReadPage
}
