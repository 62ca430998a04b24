// The size of a structured clone depends on how V8 has represented earlier objects, and the simulated network
// splits messages by their size. Padding keeps the history of a seed independent of the seeds that ran before it.
import { syncBuiltinESMExports } from 'node:module'
import v8 from 'node:v8'

/** More than any record of the simulation needs. */
const paddedBytes = 768
const { serialize } = v8

v8.serialize = value => {
  const bytes = serialize(value)
  return Buffer.concat([bytes], Math.max(bytes.length, paddedBytes))
}
syncBuiltinESMExports()
