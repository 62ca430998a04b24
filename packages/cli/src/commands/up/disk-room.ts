import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { directoryMode } from '@vivarium/platform/internal/base'

/** A process needs at least this much to start. */
const wantedBytes = 1024 * 1024

const problems: Readonly<Record<string, readonly [problem: string, fix: string]>> = {
  ENOSPC: ['its disk is full', 'free some space'],
  EDQUOT: ['the disk quota is exhausted', 'free some space, or raise the quota'],
  EROFS: ['its disk is mounted read-only', 'remount it read-write'],
  EACCES: [
    'this user may not write there',
    'give this user write access, or pass another directory with --data',
  ],
  EEXIST: ['it is a file', 'pass a directory'],
  ENOTDIR: ['part of its path is a file', 'pass a directory'],
}

/**
 * Checks whether a directory is writable. Returns null if it is, and otherwise a message with the reason and
 * the fix. The check writes a file, because the reported free space does not reveal an exhausted quota or a
 * disk that has become read-only.
 */
export function writeProblem(folder: string): string | null {
  const path = join(folder, '.room')
  try {
    mkdirSync(folder, { recursive: true, mode: directoryMode })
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

/**
 * Returns a function that checks whether a directory is writable. The function calls `say` only when the
 * result changes.
 */
export function roomCheck(folder: string, say: (text: string, isGood: boolean) => void): () => boolean {
  let isWritable = true
  return () => {
    const problem = writeProblem(folder)
    if (isWritable && problem !== null) say(`${problem}; the processes then restart automatically.`, false)
    if (!isWritable && problem === null) say(`${folder} is writable again.`, true)
    isWritable = problem === null
    return isWritable
  }
}
