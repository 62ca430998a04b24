import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Engine, MemoryEngine } from '../state/engine.ts'
import { writingTo } from '../state/folder-error.ts'
import type { StartOptions } from './options.ts'

/** Folders for the states of an application's tasks on this machine. */
export interface StateFolders {
  /** Equal for all instances that share a folder. */
  readonly processId: string
  /** Tasks with state in the folder. */
  held(): string[]
  open(task: string): Promise<Engine>
}

export function openFolders(applicationId: string, state: StartOptions['state']): StateFolders {
  if (state === 'memory') return new StateInMemory()
  const folder = join(state?.folder ?? join(tmpdir(), 'vivarium-streams'), applicationId)
  const idFile = join(folder, 'process-id')
  writingTo(folder, () => {
    mkdirSync(folder, { recursive: true })
    // A full disk leaves an empty file, with which all such machines would count as one.
    if (!existsSync(idFile) || statSync(idFile).size === 0) writeFileSync(idFile, randomUUID())
  })
  return {
    processId: readFileSync(idFile, 'utf8'),
    held: () => (existsSync(folder) ? readdirSync(folder) : []).filter(name => /^\d+_\d+$/.test(name)),
    open: async task => {
      const { LmdbEngine } = await import('../state/lmdb-engine.ts')
      return writingTo(folder, () => new LmdbEngine(join(folder, task)))
    },
  }
}

/** Keeps states until the process ends, so that a task that returns does not start without state. */
class StateInMemory implements StateFolders {
  readonly processId = randomUUID()
  readonly #engines = new Map<string, Engine>()

  held(): string[] {
    return [...this.#engines.keys()]
  }

  async open(task: string): Promise<Engine> {
    const engine = this.#engines.get(task) ?? new MemoryEngine()
    this.#engines.set(task, engine)
    return engine
  }
}
