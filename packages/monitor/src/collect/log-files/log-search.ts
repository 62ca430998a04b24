/** Finds the file in which a reader should continue after a log rotation or a restart. */
import type { LogFiles } from '@vivarium/log-feed'
import { identify, inodeIn, isCopyOf } from './file-identity.ts'

export type Opener = Pick<LogFiles, 'open' | 'rotated'>

/** A snapshot of the state of one log file. */
export interface Seen {
  path: string
  inode: string
  /** The id of the file; null while the file has no line. */
  id: string | null
  /**
   * Whether this file begins with the same bytes as the file that was being read. `sizeBytes` is only
   * determined for such files.
   */
  hasSameHead: boolean
  sizeBytes: number
  gapAfter: string | undefined
}

/**
 * The file that a reader read last. If the reader has moved on to a copy of the file, `inode` is the inode of
 * the copy, while `id` still contains the inode of the original.
 */
export interface Wanted {
  id: string
  inode: string
  offset: number
}

export interface Place {
  /** The file at the log's configured path, as opposed to the rotated files. */
  current: Seen | null
  /** The reader's file or a copy of it; null if it is gone. */
  own: Seen | null
  /** The non-empty files newer than `own`, oldest first. If `own` is null, all non-empty files. */
  later: Seen[]
}

/** Returns null if a rotation has interfered with the search, which must then be repeated. */
export async function findPlace(
  files: Opener,
  path: string,
  wanted: Wanted | null,
  { acceptsCopy }: { acceptsCopy: boolean },
): Promise<Place | null> {
  const current = await look(files, path, wanted)
  if (current?.hasSameHead && current.inode === inodeIn(wanted!.id) && current.sizeBytes >= wanted!.offset)
    return { current, own: current, later: [] }
  const newestFirst: Seen[] = []
  const placeAt = (own: Seen | null): Place => {
    const rotated = own === null ? newestFirst : newestFirst.slice(0, newestFirst.indexOf(own))
    const all = [...rotated.toReversed(), ...(current === null ? [] : [current])]
    // If a rotation happens during the search, the same file may be listed twice.
    return { current, own, later: all.filter(({ id }) => id !== null && id !== own?.id) }
  }
  for (const name of (await files.rotated(path)).toReversed()) {
    const seen = await look(files, name, wanted)
    if (seen === null) return null
    newestFirst.push(seen)
    if (seen.hasSameHead && seen.inode === wanted!.inode) return placeAt(seen)
  }
  // The reader's file was not found by its inode, so look for a copy with the same first bytes. Accept only a
  // unique match, because unrelated files can begin with the same startup banner.
  const copies = newestFirst.filter(({ hasSameHead }) => hasSameHead)
  return placeAt(acceptsCopy && copies.length === 1 ? copies[0]! : null)
}

export async function look(files: Opener, path: string, wanted: Wanted | null): Promise<Seen | null> {
  const file = await files.open(path)
  if (file === null) return null
  try {
    const hasSameHead = wanted !== null && (await isCopyOf(file, wanted.id))
    const sizeBytes = hasSameHead ? await file.size() : 0
    return {
      path,
      inode: file.inode,
      id: await identify(file),
      hasSameHead,
      sizeBytes,
      gapAfter: file.gapAfter,
    }
  } finally {
    await file.close()
  }
}
