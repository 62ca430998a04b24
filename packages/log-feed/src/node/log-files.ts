import { statSync, watch } from 'node:fs'
import { open, statfs } from 'node:fs/promises'
import { fileSystemSpace, nullIfMissing } from '@vivarium/platform/internal/base'
import type { LogFile, LogFiles } from '../log-files.ts'
import { byAge, scanRotated } from './rotated-files.ts'
import { RotationTracker } from './rotation-tracker.ts'

/** Reads log files from the disk of this machine. */
export const nodeLogFiles: LogFiles = {
  open: async path => {
    const handle = await open(path, 'r').catch(nullIfMissing)
    if (handle === null) return null
    // On Windows, a number would drop the bits in which neighbouring files differ.
    const { ino } = await handle.stat({ bigint: true })
    const file: LogFile = {
      inode: String(ino),
      size: async () => (await handle.stat()).size,
      read: async (into, position) => (await handle.read(into, 0, into.length, position)).bytesRead,
      close: () => handle.close(),
    }
    return file
  },
  rotated: async path =>
    scanRotated(path)
      .filter(({ format }) => format === 'plain')
      .sort(byAge)
      .map(file => file.path),
  track: path => new RotationTracker(path),
  stat: path => {
    const found = statSync(path, { throwIfNoEntry: false, bigint: true })
    return found === undefined
      ? null
      : { inode: String(found.ino), sizeBytes: Number(found.size), modifiedMs: Number(found.mtimeNs) / 1e6 }
  },
  watch: (path, onChange) => {
    try {
      const watcher = watch(path, { persistent: false }, onChange).on('error', onChange)
      return () => watcher.close()
    } catch {
      // Watching fails if the file does not exist yet, or if the system's limit on watches is reached. That
      // is harmless, because callers also poll.
      return () => {}
    }
  },
  disk: async path => {
    const disk = await statfs(path).catch(nullIfMissing)
    return disk === null ? null : fileSystemSpace(disk)
  },
}
