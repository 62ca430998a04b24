import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const pollMs = 500
/** `vivarium restart` asks the supervisor with an empty file for each process, so that simultaneous requests all count. */
const prefix = 'restart-'

export function requestRestart(dataDirectory: string, name: string): void {
  writeFileSync(join(dataDirectory, prefix + name), '')
}

/** Calls `restart` with the name in each request, until the returned function is called. */
export function onRestartRequest(dataDirectory: string, restart: (name: string) => void): () => void {
  // A request that an earlier supervisor has not seen is out of date.
  takeRequests(dataDirectory)
  const timer = setInterval(() => {
    for (const name of takeRequests(dataDirectory)) restart(name)
  }, pollMs)
  return () => clearInterval(timer)
}

function takeRequests(dataDirectory: string): string[] {
  if (!existsSync(dataDirectory)) return []
  const files = readdirSync(dataDirectory).filter(file => /^restart-[a-z]+(-\d+)?$/.test(file))
  for (const file of files) rmSync(join(dataDirectory, file), { force: true })
  return files.map(file => file.slice(prefix.length))
}
