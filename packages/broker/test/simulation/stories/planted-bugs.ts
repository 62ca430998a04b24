import type { PlantedBug } from '@vivarium/simulator'
import { plantedBugs as ofLongRuns } from '../planted-bugs.ts'

const shared = [
  'elects replicas that are not in sync',
  'keeps what diverges from the leader',
  'keeps the offsets of aborted transactions',
  'releases the journal before the segments are synced',
  'tells readers of no aborted transaction',
]

/** Bugs to test the simulation itself: `npm run sim -- stories --planted` puts each into the real code. */
export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  ...Object.fromEntries(shared.map(name => [name, ofLongRuns[name]!])),
  'acknowledges records before their sync': {
    file: 'log-storage/src/log-writer.ts',
    right: '? Math.min(this.#readableOffset, this.#recoverableOffset)',
    wrong: '? this.#readableOffset',
  },
}
