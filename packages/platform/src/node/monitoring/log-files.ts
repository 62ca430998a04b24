import { statSync, watch } from 'node:fs'
import { open, readdir, stat, statfs } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { nullIfMissing } from '../../base/index.ts'
import type { LogFile, LogFiles } from '../../monitoring/log-files.ts'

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
  rotated: async path => {
    const names = (await readdir(dirname(path)).catch(nullIfMissing)) ?? []
    const own = basename(path)
    // Compressed files are skipped: their entries were read before the compression, or are lost.
    const siblings = names.filter(n => n !== own && n.startsWith(own) && !/\.(gz|zip|zst|bz2|xz)$/.test(n))
    const found: { path: string; changedMs: number }[] = []
    for (const name of siblings) {
      const details = await stat(join(dirname(path), name)).catch(nullIfMissing)
      if (details?.isFile()) found.push({ path: join(dirname(path), name), changedMs: details.mtimeMs })
    }
    return found.sort((a, b) => a.changedMs - b.changedMs).map(f => f.path)
  },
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
      // There is no such file yet, or the system's limit of watches is reached. Callers also poll.
      return () => {}
    }
  },
  disk: async path => {
    const disk = await statfs(path).catch(nullIfMissing)
    return disk === null
      ? null
      : { totalBytes: disk.blocks * disk.bsize, freeBytes: disk.bavail * disk.bsize }
  },
}
