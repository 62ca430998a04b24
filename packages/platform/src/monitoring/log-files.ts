/** Access to the files of a log. Rotation moves names between files, so a file is identified by its inode. */
export interface LogFiles {
  /** Opens for reading; null if there is no such file. */
  open(path: string): Promise<LogFile | null>
  /** Paths of the rotated files of `path`, oldest first. */
  rotated(path: string): Promise<string[]>
  /**
   * Starts to observe the rotations of a log that another program rotates. A reader that uses the result in place
   * of `open` and `rotated` also gets the files that were compressed, moved away or deleted.
   */
  readonly track?: ((path: string) => TrackedLog) | undefined
  /** null if there is no such file. Lets readers skip a file that has not changed, so it must be cheap. */
  stat?(path: string): { inode: string; sizeBytes: number; modifiedMs: number } | null
  /** Calls `onChange` when the file may have changed, until the returned function is called. */
  watch?(path: string, onChange: () => void): () => void
  /**
   * Whether the files are a spool, which a server writes only for monitors. A monitor reads a spool from its
   * beginning, because no part of it is old history to skip.
   */
  readonly isSpool?: boolean
  /** The reason why some lines of the log cannot be read at the moment, if there is such a reason. */
  readonly problem?: string | null
  /** Size of the disk that the file is on; null if there is no such file. */
  disk(path: string): Promise<{ totalBytes: number; freeBytes: number } | null>
}

/** The files of one log. `rotated` returns names made by `nameByInode`, which no later rotation invalidates. */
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
  /** For a rotated file: why lines may be missing between its end and the next file. */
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
