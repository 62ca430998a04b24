/** A handler for `catch` that turns a missing file into null, and rethrows other errors. */
export function nullIfMissing(error: unknown): null {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
  throw error
}
