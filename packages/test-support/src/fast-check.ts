// Configures fast-check with a fixed seed, so that a test gets the same inputs in every run.
// `SEED=7 npm test` tries other inputs.
import fc from 'fast-check'

fc.configureGlobal({ seed: Number(process.env.SEED ?? 1) })

export { fc }
