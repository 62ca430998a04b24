import { existsSync, statfsSync } from 'node:fs'
import { fileSystemSpace } from '@vivarium/platform/internal/base'
import { StorageError } from '../state/engine.ts'

/** Runs a write to a state folder, adding the folder and its free space to any error. */
export function writingTo<T>(folder: string, write: () => T): T {
  try {
    return write()
  } catch (error) {
    if (error instanceof StorageError) throw error
    const space = existsSync(folder) ? statfsSync(folder) : null
    const free =
      space === null ? '' : `, where ${Math.floor(fileSystemSpace(space).freeBytes / 1e6)} MB are free`
    throw storageError(`write state to ${folder}${free}`, error as Error)
  }
}

export function storageError(action: string, cause: Error): StorageError {
  return new StorageError(
    `cannot ${action}: ${cause.message}. ${fixFor(cause.message)}; the changelogs have all committed state`,
    { cause },
  )
}

function fixFor(message: string): string {
  const other = "choose another folder with the option 'state'"
  if (/no space|quota/i.test(message)) return `Free disk space there, or ${other}`
  if (/too many open files/i.test(message)) return 'Raise the limit on open files (ulimit -n)'
  if (/corruption/i.test(message)) return 'Delete that folder'
  return `Check the folder and its permissions, or ${other}`
}
