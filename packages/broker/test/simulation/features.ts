/** The features that a seed uses. The divisors have few common factors, so that most combinations occur. */
export function featuresOf(seed: number) {
  return {
    brokers: seed % 4 < 2 ? 3 : 4,
    servers: seed % 3 === 0 ? 3 : 1,
    /** Whether records are synced to disk before they are acknowledged. */
    isSynced: seed % 2 === 0,
    hasTwoDisks: seed % 7 < 3,
    hasAdministrator: seed % 5 < 2,
    hasNamesakes: seed % 5 === 3,
    hasTiers: seed % 5 === 4,
    hasTransactions: seed % 4 === 1,
    hasJobs: seed % 4 === 2,
    hasReaders: seed % 4 === 3 || seed % 8 === 0,
    hasOperator: seed % 11 < 6,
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

export type Features = ReturnType<typeof featuresOf>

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
