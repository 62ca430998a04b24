const directoryFixes: ReadonlyMap<string | undefined, string> = new Map([
  ['ENOSPC', 'Free some space'],
  ['EDQUOT', 'Free some space'],
  ['EMFILE', 'Raise the limit on open files'],
  ['ENFILE', 'Raise the limit on open files'],
  ['EIO', 'Replace the disk'],
])

/** Tells the operator that a log directory is offline, and how to fix the cause. */
export function directoryFailureMessage(path: string, { code }: NodeJS.ErrnoException): string {
  const fix = directoryFixes.get(code) ?? 'Check that it is mounted and writable,'
  return `Stopping serving logs in dir ${path}. ${fix} and restart the broker`
}
