import { join } from 'node:path'
import { ConfigError } from '@vivarium/platform'

const problems: Record<string, readonly [problem: string, fix: (key: string, file: string) => string]> = {
  EADDRINUSE: [
    'is in use by another program',
    (key, file) =>
      `check whether this server is already running; otherwise stop that program, or change ${key} in ${file}`,
  ],
  EACCES: [
    'needs more privileges than this user has',
    (key, file) => `choose a port above 1023 for ${key} in ${file}`,
  ],
  EADDRNOTAVAIL: [
    'is not an address of this machine',
    (key, file) => `change the address of ${key} in ${file}`,
  ],
}

/**
 * Explains to an operator why this server cannot listen at an address. `key` is the setting that specifies
 * the address. `isQuorumPort` is true for the ports on which the servers of an ensemble reach each other.
 */
export function cannotBind(
  error: NodeJS.ErrnoException,
  { host, port }: { host: string; port: number },
  key: string,
  { file, dataDir }: { file: string; dataDir: string },
  isQuorumPort = false,
): Error {
  const known = problems[error.code ?? '']
  if (known === undefined) return error
  const [problem, fix] = known
  const isOwnLineElsewhere = error.code === 'EADDRNOTAVAIL' && key.startsWith('server.')
  return new ConfigError({
    key,
    value: `${host}:${port}`,
    where: file,
    problem,
    fix: isOwnLineElsewhere ? foreignLineFix(key, { file, dataDir }, isQuorumPort) : fix(key, file),
    isTransient: error.code !== 'EACCES',
  })
}

/**
 * Names the fix for a server whose own `server.N` line has an address of another machine. Usually the machine is
 * a clone with the wrong id, and changing the line would give two servers that id.
 */
export function foreignLineFix(
  key: string,
  { file, dataDir }: { file: string; dataDir: string },
  isQuorumPort: boolean,
): string {
  const ofAddress = isQuorumPort
    ? `if the address is a public one that no interface has, set quorumListenOnAllIPs=true in ${file}; if it is outdated, correct that line on all servers`
    : `remove the client address after the semicolon of ${key} in ${file}, and keep only its port`
  return `check that myid (${join(dataDir, 'myid')}) holds this machine’s own id, because a cloned machine has the id of its original. If this is ${key}, then ${ofAddress}`
}
