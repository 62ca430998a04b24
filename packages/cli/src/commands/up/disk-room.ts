import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** A process needs at least this much to start. */
const wantedBytes = 1024 * 1024

const problems: Readonly<Record<string, readonly [problem: string, fix: string]>> = {
  ENOSPC: ['its disk is full', 'free some space'],
  EDQUOT: ['the disk quota is used up', 'free some space, or raise the quota'],
  EROFS: ['its disk is mounted read-only', 'mount it for writing'],
  EACCES: [
    'this user may not write there',
    'give this user write permission, or name another folder with --data',
  ],
  EEXIST: ['it is a file', 'name a folder'],
  ENOTDIR: ['it lies below a file', 'name a folder'],
}

/**
 * Returns the reason why a folder is not writable, and the remedy; null if it is writable. Writes a file to find out, because
 * the free space that the system reports ignores quotas and disks that have become read-only.
 */
export function writeProblem(folder: string): string | null {
  const path = join(folder, '.room')
  try {
    mkdirSync(folder, { recursive: true })
    try {
      writeFileSync(path, Buffer.alloc(wantedBytes))
    } finally {
      rmSync(path, { force: true })
    }
    return null
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException
    const [problem, fix] = problems[code] ?? [message, 'fix the disk']
    return `Nothing can be written to ${folder}: ${problem}. Fix: ${fix}`
  }
}

/** Watches whether a folder can be written to, and reports each change once. */
export class DiskRoom {
  readonly #folder: string
  readonly #say: (text: string, isGood: boolean) => void
  #isThere = true

  constructor(folder: string, say: (text: string, isGood: boolean) => void) {
    this.#folder = folder
    this.#say = say
  }

  isThere(): boolean {
    const problem = writeProblem(this.#folder)
    const wasThere = this.#isThere
    this.#isThere = problem === null
    if (wasThere && problem !== null)
      this.#say(`${problem}; the processes then start again by themselves.`, false)
    if (!wasThere && problem === null) this.#say(`${this.#folder} can be written to again.`, true)
    return this.#isThere
  }
}
