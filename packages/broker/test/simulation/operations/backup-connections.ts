import { type Connections, Repository, SnapshotClient } from '@vivarium/backup/internal'
import { Throttle } from '@vivarium/log-storage'
import type { SimulatedStore } from '../../../../test-support/src/simulation/remote-store.ts'
import type { Tool } from './commands.ts'

/** Opens the connections of `vivarium backup` and `vivarium restore` in the process of a command. */
export function connectionsOf(
  { cluster, access, target, warn }: Tool,
  bucket: SimulatedStore,
  bytesPerSecond = Number.POSITIVE_INFINITY,
): Connections {
  const { clock, network, random } = access
  return {
    cluster,
    zk: new SnapshotClient({
      connect: target.ensemble.connect,
      sessionTimeoutMs: 2_000,
      clock,
      network,
      random,
    }),
    chroot: '',
    repository: new Repository(bucket.from(access)),
    throttle: new Throttle(clock, () => bytesPerSecond),
    reporter: { warn, progress: () => () => {} },
  }
}
