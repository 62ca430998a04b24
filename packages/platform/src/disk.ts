/**
 * Access to the file system. Errors are Node's, with a `code` such as ENOENT or ENOSPC.
 *
 * Once bytes are written, they survive a crash of the process. They survive a power loss only after `sync`.
 * The creation, renaming or removal of a file survives a power loss only after `syncDirectory` on the file's
 * folder.
 */
export interface Disk {
  /**
   * Maximum number of open files and sockets for this process; undefined if the system does not report it.
   */
  readonly maxOpenFiles?: number | undefined
  /** @internal Whether names that differ only in case may be the same. False spares the caller a check. */
  readonly mayIgnoreCase?: boolean | undefined
  /**
   * Opens a file. With 'read' and 'read-write', the file must exist. With 'create', it must not exist yet.
   * 'append-or-create' opens an existing file or creates a new file.
   */
  open(path: string, mode: 'read' | 'read-write' | 'append-or-create' | 'create'): Promise<DiskFile>
  readFile(path: string): Promise<Buffer>
  /** Replaces a small file atomically and durably. Only its owner can read a secret file. */
  replaceFile(path: string, content: string | Uint8Array, options?: { isSecret?: boolean }): Promise<void>
  /**
   * Creates a file whose only purpose is to occupy disk space. Not every implementation supports this.
   * @internal
   */
  allocate?(path: string, sizeBytes: number): Promise<void>
  /**
   * Sets a file's modification time. Not every implementation supports this.
   * @internal
   */
  setModified?(path: string, modifiedMs: number): Promise<void>
  rename(from: string, to: string): Promise<void>
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>
  /** Removes a folder and its contents, if it exists. */
  removeTree(path: string): Promise<void>
  /** Creates a folder and its parents, unless they exist. */
  makeDirectory(path: string): Promise<void>
  /** Returns the sorted names in a folder; null if there is no such folder. */
  list(path: string): Promise<string[] | null>
  /** Returns null if the path does not exist. */
  stat(path: string): Promise<{ sizeBytes: number; modifiedMs: number; isDirectory: boolean } | null>
  /**
   * Returns the size and modification time of each entry of a folder, sorted by name. The result is empty if
   * the folder does not exist. This method takes a tenth of the time of `list` plus `stat`, but may block the
   * event loop, so use it only at startup and shutdown. Not every implementation has this method.
   */
  statAll?(folder: string): Promise<Map<string, { sizeBytes: number; modifiedMs: number }>>
  syncDirectory(path: string): Promise<void>
  /** Size of the file system that holds `path`, and the space that this user can still use. */
  space(path: string): Promise<{ totalBytes: number; usableBytes: number }>
  /**
   * Returns an id for the file system that contains `path`. If a disk does not implement this method, all
   * paths are assumed to be on the same file system.
   * @internal
   */
  fileSystemId?(path: string): Promise<string>
  /**
   * Locks a file exclusively, and creates the file if it is missing. Rejects with FileLockedError if this
   * process or another process already holds the lock. The lock is released by `release`, or when the process
   * exits or crashes.
   */
  lock(path: string): Promise<FileLock>
  /**
   * Returns file operations for a file system that may hang, such as a network mount. These operations do not
   * block other disk I/O, and reject with ETIMEDOUT after `timeoutMs`. An implementation omits this method if
   * its file operations do not compete for threads.
   */
  isolated?(timeoutMs: number): FileAccess
  /**
   * Returns the device and inode numbers of a file, which distinguish the file from a copy of it.
   * @internal
   */
  fileId?(path: string): Promise<string>
  /**
   * Resolves all symbolic links in a path. A disk without symbolic links omits this method.
   * @internal
   */
  realPath?(path: string): Promise<string>
}

/** The basic operations of a Disk. */
export type FileAccess = Pick<
  Disk,
  'open' | 'rename' | 'remove' | 'makeDirectory' | 'list' | 'stat' | 'syncDirectory'
>

export interface FileLock {
  release(): void
}

export class FileLockedError extends Error {
  override name = 'FileLockedError'
  /** `pid 4711`, `this process`, or `pid unknown`. */
  readonly holder: string

  constructor(path: string, holder: string) {
    super(`${path} is locked by another server (${holder})`)
    this.holder = holder
  }
}

export interface DiskFile {
  /**
   * Writes the buffers one after another, starting at `position`. Resolves when the kernel has accepted all
   * bytes.
   */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>
  /**
   * Like `write`, but only if that needs no wait. If it returns false, the caller must `write` the same bytes. Not every
   * implementation supports this.
   * @internal
   */
  writeNow?(buffers: readonly Uint8Array[], position: number): boolean
  /**
   * Like `write`, but resolves only when the bytes would survive a power loss. If the call rejects, do not
   * use the file any more.
   */
  writeDurably(buffers: readonly Uint8Array[], position: number): Promise<void>
  /** Reads up to `into.length` bytes at `position`, and returns how many it has read. */
  read(into: Uint8Array, position: number): Promise<number>
  /**
   * Resolves when all written bytes would survive a power loss (fdatasync). If the call rejects, do not use
   * the file any more.
   */
  sync(): Promise<void>
  truncate(sizeBytes: number): Promise<void>
  size(): Promise<number>
  close(): Promise<void>
}
