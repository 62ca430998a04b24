import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { writeWhole } from '../../write-whole.ts'

const pollMs = 500

/** The file in which `vivarium restart` tells the supervisor the name of a process. */
function fileIn(dataDirectory: string): string {
  return join(dataDirectory, 'restart')
}

export function requestRestart(dataDirectory: string, name: string): void {
  writeWhole(fileIn(dataDirectory), name)
}

/** Calls `restart` with the name in each request, until the returned function is called. */
export function onRestartRequest(dataDirectory: string, restart: (name: string) => void): () => void {
  // A request that an earlier supervisor has not seen is out of date.
  takeRequest(dataDirectory)
  const timer = setInterval(() => {
    const name = takeRequest(dataDirectory)
    if (name !== null) restart(name)
  }, pollMs)
  return () => clearInterval(timer)
}

function takeRequest(dataDirectory: string): string | null {
  const file = fileIn(dataDirectory)
  try {
    const name = readFileSync(file, 'utf8')
    rmSync(file)
    return name
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}
