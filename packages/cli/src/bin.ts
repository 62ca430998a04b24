#!/usr/bin/env node
// The entry point of the `vivarium` command in an installed package. A clone of the repository uses
// bin/vivarium instead, which runs main.ts with the pinned version of Node.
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
