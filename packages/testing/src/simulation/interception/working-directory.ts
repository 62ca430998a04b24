import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { type Actor, currentActor } from '../actor.ts'
import { type Patches, processes } from './patches.ts'

type DirectoryFunctions = Pick<NodeJS.Process, 'cwd' | 'chdir'>

const functionsByActor = new WeakMap<Actor, DirectoryFunctions>()

/**
 * Gives a process that was loaded from a module its own working directory. Each process also has its own
 * copies of the functions `cwd` and `chdir`, because graceful-fs replaces them with functions that cache the
 * directory.
 */
export function interceptWorkingDirectory(patches: Patches): void {
  for (const target of processes) {
    const shared = { cwd: target.cwd, chdir: target.chdir }
    const holder = () => {
      const actor = currentActor()
      return actor?.cwd === undefined ? shared : functionsOf(actor)
    }
    for (const key of ['cwd', 'chdir'] as const)
      patches.define(target, key, {
        get: () => holder()[key],
        set(value) {
          holder()[key] = value
        },
      })
  }
}

function functionsOf(actor: Actor): DirectoryFunctions {
  const functions = functionsByActor.get(actor) ?? {
    cwd: () => actor.cwd!,
    chdir(directory: string) {
      if (!statSync(directory).isDirectory())
        throw Object.assign(new Error(`ENOTDIR: not a directory, chdir '${directory}'`), { code: 'ENOTDIR' })
      actor.cwd = resolve(actor.cwd!, directory)
    },
  }
  functionsByActor.set(actor, functions)
  return functions
}
