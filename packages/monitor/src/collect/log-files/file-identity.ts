/** Recognises a log file by its inode and its first bytes: renaming keeps both, and rewriting changes the bytes. */
import type { LogFile } from '@vivarium/platform/internal'
import { hashOf } from '../../rules/hash.ts'

const fingerprintBytes = 256

/** null until the file holds a line or enough bytes. */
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

/** The part of an id that a copy of the file has, too. */
export function fingerprintIn(id: string): string {
  return id.slice(id.indexOf('-') + 1)
}

/** Whether the file begins as the identified one did, whatever its inode. */
export async function isCopyOf(file: LogFile, id: string): Promise<boolean> {
  const [, length, hash] = id.split('-')
  const head = Buffer.alloc(Math.min(Number(length), fingerprintBytes))
  const count = await file.read(head, 0)
  return count === head.length && hashOf(head) === hash
}
