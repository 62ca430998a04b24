// fast-check with a fixed seed, so that a test that passes once passes always. `SEED=7 npm test` tries other
// inputs.
import fc from 'fast-check'

fc.configureGlobal({ seed: Number(process.env.SEED ?? 1) })

export { fc }
