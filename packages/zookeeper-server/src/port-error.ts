import { ConfigError } from '@vivarium/platform'

const problems: Record<string, readonly [problem: string, fix: (key: string, file: string) => string]> = {
  EADDRINUSE: [
    'is in use by another program',
    (key, file) => `stop that program, or change ${key} in ${file}`,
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
 * Explains to an operator why this server cannot listen at an address. `key` is the setting in `file` that
 * specifies the address.
 */
export function cannotBind(
  error: NodeJS.ErrnoException,
  { host, port }: { host: string; port: number },
  key: string,
  file: string,
): Error {
  const known = problems[error.code ?? '']
  if (known === undefined) return error
  const [problem, fix] = known
  return new ConfigError({
    key,
    value: `${host}:${port}`,
    where: file,
    problem,
    fix: fix(key, file),
    isTransient: error.code !== 'EACCES',
  })
}
