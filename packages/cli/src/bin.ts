#!/usr/bin/env node
// The `vivarium` command of an installed package. In a clone, bin/vivarium starts main.ts with the pinned
// runtime instead.
import * as module from 'node:module'
import { howToGetOne, runWithNewerNode } from './newer-node.ts'

try {
  await import('@vivarium/platform')
} catch (error) {
  // The first module throws this error if Node is too old.
  const code = await runWithNewerNode()
  if (code === null) console.error(`${(error as Error).message}. ${howToGetOne}`)
  process.exit(code ?? 1)
}
module.enableCompileCache()
await import('./main.ts')
