// Other commands send requests to the supervisor by creating empty files in the data directory. Each request
// has its own file, so that simultaneous requests do not overwrite each other.
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const pollMs = 500
const restartPrefix = 'restart-'
const stopFile = 'stop-request'

export function requestRestart(dataDirectory: string, name: string): void {
  writeFileSync(join(dataDirectory, restartPrefix + name), '')
}

export function requestStop(dataDirectory: string): void {
  writeFileSync(join(dataDirectory, stopFile), '')
}

/** Passes on each request, until the returned function is called. */
export function onRequest(
  dataDirectory: string,
  { restart, stop }: { restart(name: string): void; stop(): void },
): () => void {
  const timer = setInterval(() => {
    for (const file of takeRequests(dataDirectory)) {
      if (file === stopFile) stop()
      else restart(file.slice(restartPrefix.length))
    }
  }, pollMs)
  return () => clearInterval(timer)
}

/** Removes the requests, and returns the names of their files. */
export function takeRequests(dataDirectory: string): string[] {
  if (!existsSync(dataDirectory)) return []
  const files = readdirSync(dataDirectory).filter(
    file => file === stopFile || /^restart-[a-z]+(-\d+)?$/.test(file),
  )
  for (const file of files) rmSync(join(dataDirectory, file), { force: true })
  return files
}
