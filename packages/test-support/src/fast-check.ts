// Configures fast-check with a fixed seed, so that a test gets the same inputs in every run.
// `SEED=7 npm test` tries other inputs.
import * as fc from 'fast-check'

fc.configureGlobal({ seed: Number(process.env.SEED ?? 1) })

/** Generates iterators that never end, from which a property draws as many values as it needs. */
export function endless<T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<Iterator<T, never>> {
  return fc.iterator(arbitrary, { minLength: Number.POSITIVE_INFINITY }) as fc.Arbitrary<Iterator<T, never>>
}

export { fc }
