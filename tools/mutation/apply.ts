// Loaded into a test process: replaces one source with its mutant, in memory only.
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'

// Worker threads load this file too, but standard input can be read only once.
if (isMainThread) setEnvironmentData('mutant', readFileSync(0, 'utf8'))
const { url: mutated, source } = JSON.parse(getEnvironmentData('mutant') as string)
registerHooks({
  load: (url, context, next) => ({ ...next(url, context), ...(url === mutated && { source }) }),
})
