/**
 * Recognises a log file by its inode and its first bytes. A renamed file keeps both, whereas a rewritten file
 * has different first bytes.
 */
import type { LogFile } from '@vivarium/log-feed'
import { hashOf } from '../../rules/hash.ts'

const fingerprintBytes = 256

/** Returns the id of a file; null until the file has a complete line or enough bytes to identify it. */
export async function identify(file: LogFile): Promise<string | null> {
  const head = Buffer.alloc(fingerprintBytes)
  const count = await file.read(head, 0)
  const lineEnd = head.subarray(0, count).indexOf(0x0a)
  const length = lineEnd >= 0 ? lineEnd + 1 : count
  if (lineEnd < 0 && count < fingerprintBytes) return null
  return `${file.inode}-${length}-${hashOf(head.subarray(0, length))}`
}

export function inodeIn(id: string): string {
  return id.slice(0, id.indexOf('-'))
}

/**
 * Returns the part of a file id that depends only on the content, and is therefore the same for a copy of the
 * file.
 */
export function fingerprintIn(id: string): string {
  return id.slice(id.indexOf('-') + 1)
}

/** Whether the file begins with the same bytes as the file that `id` identifies, regardless of its inode. */
export async function isCopyOf(file: LogFile, id: string): Promise<boolean> {
  const [, length, hash] = id.split('-')
  const head = Buffer.alloc(Math.min(Number(length), fingerprintBytes))
  const count = await file.read(head, 0)
  return count === head.length && hashOf(head) === hash
}
