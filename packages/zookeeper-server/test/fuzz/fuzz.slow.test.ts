import { test } from 'node:test'
import { fuzz } from '../../../test-support/src/fuzz/fuzz.ts'
import { targets } from './targets.ts'

// Runs a few seeds for each target; `npm run fuzz` sends more than a million inputs. Seeds that once found a
// bug have their own titles.

const lives: readonly [target: string, seed: number, what: string][] = [
  ['client', 1, 'four-letter words, sessions and requests of every kind'],
  ['client', 2, 'another random sequence of the same'],
  ['leader', 1, 'unknown learners'],
  ['election', 1, 'unknown voters'],
  ['follower', 13, 'a leader that answers a sync without a request'],
  ['follower', 8, 'a proposal that no server can apply'],
  ['files', 15, 'a false length in the log'],
  ['files', 21, 'a false length in the log that hides later records'],
]

for (const [target, seed, what] of lives) {
  test(`${target}, seed ${seed}: servers survive ${what} without stalling or losing data`, async () => {
    await fuzz(target, seed, { isTimed: false, kinds: targets })
  })
}
