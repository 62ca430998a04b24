import { Chance } from '@vivarium/simulator'

/** The features that a seed uses. The divisors have few common factors, so that most combinations occur. */
function usualFeaturesOf(seed: number) {
  return {
    brokers: seed % 4 < 2 ? 3 : 4,
    servers: seed % 3 === 0 ? 3 : 1,
    observers: 0,
    /** Whether records are synced to disk before they are acknowledged, as by default. */
    isSynced: seed % 9 < 6,
    /** Whether the journal keeps its copies for the whole run, so that they outlast truncations and compactions. */
    hasLongJournal: seed % 23 < 8,
    hasTwoDisks: seed % 7 < 3,
    hasAdministrator: seed % 5 < 2,
    hasNamesakes: seed % 5 === 3,
    hasTiers: seed % 5 === 4,
    hasTransactions: seed % 4 === 1,
    hasJobs: seed % 4 === 2,
    keepsJobs: seed % 8 === 6,
    hasReaders: seed % 4 === 3 || seed % 8 === 0,
    hasOperator: seed % 11 < 6,
    hasQuietDays: seed % 19 < 4,
    /** Runs exactly-once.ts, without the other features. */
    isAboutExactlyOnce: seed % 13 === 6,
    /** Runs damage.ts, without the other features. */
    isAboutDamage: seed % 13 === 10 || process.env.ONLY === 'damage',
    /** Runs rolling-restart.ts instead. */
    isAboutRestarts: seed % 39 === 20,
    /** Runs machine-failures.ts instead. */
    isAboutMachines: process.env.ONLY === undefined ? seed % 13 === 11 : process.env.ONLY === 'machines',
  }
}

export type Features = ReturnType<typeof usualFeaturesOf>

/** Most seeds have a small cluster, which is cheap. The others draw one to seven brokers and servers. */
export function featuresOf(seed: number): Features {
  const usual = usualFeaturesOf(seed)
  const hasFocus =
    usual.isAboutExactlyOnce || usual.isAboutDamage || usual.isAboutRestarts || usual.isAboutMachines
  if (hasFocus || seed % 17 < 13) return usual
  const chance = new Chance(~seed)
  const shape = { brokers: chance.between(1, 7), servers: chance.between(1, 7), observers: chance.below(3) }
  if (shape.brokers >= 3) return { ...usual, ...shape }
  // These clients create topics with three replicas. A single broker has no replica to repair its losses.
  const without = {
    hasAdministrator: false,
    hasNamesakes: false,
    hasOperator: false,
    hasTransactions: false,
    hasJobs: false,
  }
  return { ...usual, ...shape, ...without, isSynced: usual.isSynced || shape.brokers === 1 }
}

let required: readonly (keyof Features)[] = []

/**
 * Makes the simulation skip seeds without these features, because they would hardly find a planted bug. The
 * other seeds do not change.
 */
export function requireFeatures(names: readonly (keyof Features)[]): void {
  required = names
}

export function hasRequiredFeatures(features: Features): boolean {
  return required.every(name => features[name])
}
