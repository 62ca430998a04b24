// Loaded into a test process: replaces one source with its mutant, in memory only.
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

const { url: mutated, source } = JSON.parse(readFileSync(0, 'utf8'))
registerHooks({
  load: (url, context, next) => ({ ...next(url, context), ...(url === mutated && { source }) }),
})
