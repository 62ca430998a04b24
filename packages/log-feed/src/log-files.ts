/** Access to the files of a log. Rotation moves names between files, so a file is identified by its inode. */
export interface LogFiles {
  /** Opens for reading; null if there is no such file. */
  open(path: string): Promise<LogFile | null>
  /** Paths of the rotated files of `path`, oldest first. */
  rotated(path: string): Promise<string[]>
  /**
   * Starts tracking the rotations of a log that another program rotates. Unlike the plain `open` and
   * `rotated` methods, the returned tracker can also read files that have been compressed, moved or deleted.
   */
  readonly track?: ((path: string) => TrackedLog) | undefined
  /** null if there is no such file. Lets readers skip a file that has not changed, so it must be cheap. */
  stat?(path: string): { inode: string; sizeBytes: number; modifiedMs: number } | null
  /**
   * Starts to update the cached state of remote files. Returns a function that tells whether the update has
   * finished. Local files have no cache, and do not implement this method.
   */
  refresh?(): () => boolean
  /** Calls `onChange` when the file may have changed, until the returned function is called. */
  watch?(path: string, onChange: () => void): () => void
  /**
   * Whether the files are a spool, which is a second copy of a server's log, written only for monitors. A
   * monitor reads a spool from the beginning instead of skipping old lines.
   */
  readonly isSpool?: boolean
  /** The reason why some lines of the log cannot be read at the moment, if there is such a reason. */
  readonly problem?: string | null
  /** Size of the disk that the file is on; null if there is no such file. */
  disk(path: string): Promise<{ totalBytes: number; freeBytes: number } | null>
}

/**
 * Gives access to the files of one log. `rotated` returns names that are based on inodes (see `nameByInode`),
 * so the names stay valid after later rotations.
 */
export interface TrackedLog extends Pick<LogFiles, 'open' | 'rotated'> {
  close(): void
}

/** The name under which a `TrackedLog` opens a rotated file. */
export function nameByInode(path: string, inode: string): string {
  return `${path}#${inode}`
}

export interface LogFile {
  /** The file's inode number, which survives renaming. */
  readonly inode: string
  /**
   * Set on a rotated file if lines may be missing between this file and the next file. The text gives the
   * reason.
   */
  readonly gapAfter?: string | undefined
  /**
   * Returns the size of the content. For a compressed file, the result is only an upper bound until the file
   * has been read to its end.
   */
  size(): Promise<number>
  /** Reads up to `into.length` bytes at `position`; returns how many were read. */
  read(into: Buffer, position: number): Promise<number>
  close(): Promise<void>
}
