import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Process } from '../../../test-support/src/simulation/host.ts'
import { RocksDbEngine } from '../../src/disk/rocksdb-engine.ts'
import type { IdentityRecord } from '../../src/runtime/identity.ts'
import type { StateFolders } from '../../src/runtime/state-folders.ts'
import { type Commit, type Engine, MemoryEngine } from '../../src/state/engine.ts'

/** The state folder of one machine. It outlives the processes there. */
export class Disk implements AsyncDisposable {
  readonly engines = new Map<string, Engine>()
  identity: IdentityRecord | null = null
  /** Called in the middle of the next commit, of which only a part is stored. */
  tear: (() => void) | null = null
  /** The folder of its databases; null if states are in memory. */
  readonly #folder: string | null
  readonly #created: Engine[] = []

  /** RocksDB's reads and writes are synchronous, so the history of a seed is the same with either engine. */
  constructor(engine: 'memory' | 'rocksdb' = 'memory') {
    const parent = existsSync('/dev/shm') ? '/dev/shm' : tmpdir()
    this.#folder = engine === 'memory' ? null : mkdtempSync(join(parent, 'streams-simulation-'))
  }

  engineOf(task: string): Engine {
    if (!this.engines.has(task)) {
      const folder = this.#folder && join(this.#folder, `${this.#created.length}`)
      this.#created.push(folder === null ? new MemoryEngine() : new RocksDbEngine(folder))
      this.engines.set(task, this.#created.at(-1)!)
    }
    return this.engines.get(task)!
  }

  clear(): void {
    this.engines.clear()
    this.identity = null
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#created.map(engine => engine.close()))
    if (this.#folder !== null) rmSync(this.#folder, { recursive: true })
  }
}

/**
 * Opening and closing take time, as on a real disk. State that is used after closing, or opened twice, is a
 * mistake.
 */
export function foldersOn(disk: Disk, diskMs: number, process: Process): StateFolders {
  const open = new Set<string>()
  const { chance } = process.site.world
  const aMoment = () => process.pause(chance.between(0, diskMs))
  const commitTo = (engine: Engine, commit: Commit) => {
    const { tear } = disk
    if (process.isKilled) return
    if (tear === null || commit.changes.size === 0) return engine.commit(commit)
    const changes = Array.from(commit.changes, ([store, entries]) => {
      return [store, new Map([...entries].slice(0, chance.between(0, entries.size)))] as const
    })
    engine.commit({ changes: new Map(changes), expired: new Map(), marks: new Map() })
    disk.tear = null
    tear()
  }
  return {
    processId: process.address,
    identity: {
      inherited: disk.identity,
      save: record => {
        if (!process.isKilled) disk.identity = record
      },
      release: () => {},
    },
    held: () => [...disk.engines.keys()],
    async open(task) {
      if (open.has(task)) process.blame(`the state of ${task} is opened twice`)
      open.add(task)
      await aMoment()
      const engine = disk.engineOf(task)
      let isClosed = false
      const close = async () => {
        isClosed = true
        await aMoment()
        open.delete(task)
      }
      return new Proxy<Engine>(engine, {
        get(_, name: keyof Engine | 'then') {
          if (name === 'then') return undefined
          if (isClosed) throw new Error(`the state of ${task} is closed, and cannot ${name}`)
          if (name === 'commit') return (commit: Commit) => commitTo(engine, commit)
          return name === 'close' ? close : engine[name].bind(engine)
        },
      })
    },
  }
}
