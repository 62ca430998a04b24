import type { PlantedBug } from '@vivarium/simulator'

export const diskBugs: Readonly<Record<string, PlantedBug>> = {
  'takes a directory offline when its disk is full': {
    file: 'broker/src/replication/disk-watch.ts',
    right: "whenExhausted: 'wait'",
    wrong: "whenExhausted: 'fail'",
  },
  'never notices that a disk has space again': {
    file: 'platform/src/disk-reserve.ts',
    right: 'this.#allowanceBytes = null',
    wrong: '',
  },
  'refuses connections for good after a disk has hung': {
    file: 'broker/src/failover/refutation.ts',
    right: 'if (!this.#isStalled) this.#recovery.refuseConnections(false)',
    wrong: '',
  },
}
