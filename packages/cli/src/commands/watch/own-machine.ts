import { existsSync } from 'node:fs'
import { logCopyBeside } from '@vivarium/log-feed'
import { isWildcard } from '@vivarium/platform'
import { isLoopback } from '@vivarium/platform/internal/base'

/**
 * Whether a host is a wildcard or loopback address. Such an address means the local machine, so it is useless
 * on any other machine.
 */
export function isOwnMachine(host: string): boolean {
  return isWildcard(host) || isLoopback(host)
}

/** The file in which a server on this machine keeps a copy of its log, given the server's data directories. */
export function findLogCopy(dataDirectories: readonly string[]): string | undefined {
  return dataDirectories.map(logCopyBeside).find(path => existsSync(path))
}
