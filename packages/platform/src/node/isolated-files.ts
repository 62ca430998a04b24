import type { DiskFile, FileAccess } from '../disk.ts'
import { FileThreads } from './file-threads.ts'
import { isWindows, retryWhileBusy } from './windows.ts'

type Mode = Parameters<FileAccess['open']>[1]

/**
 * Accesses files only in dedicated threads, so that a hanging mount blocks neither the event loop nor Node's
 * thread pool.
 */
export function isolatedFiles(timeoutMs: number, flags: Readonly<Record<Mode, number>>): FileAccess {
  const threads = new FileThreads(timeoutMs)
  const open = async (path: string, mode: Mode): Promise<DiskFile> => {
    const descriptor = await threads.call(path, 'open', path, flags[mode])
    const write = async (buffers: readonly Uint8Array[], position: number) => {
      // A view would be sent to the thread with all the memory behind it.
      const bytes = new Uint8Array(buffers.length === 1 ? buffers[0]! : Buffer.concat(buffers))
      await threads.call(path, 'write', descriptor, bytes, position)
    }
    const sync = () => threads.call(path, 'sync', descriptor)
    return {
      write,
      sync,
      writeDurably: (buffers, position) => write(buffers, position).then(sync),
      read: async (into, position) => {
        const bytes = await threads.call(path, 'read', descriptor, into.length, position)
        into.set(bytes)
        return bytes.length
      },
      truncate: sizeBytes => threads.call(path, 'truncate', descriptor, sizeBytes),
      size: () => threads.call(path, 'size', descriptor),
      close: () => threads.call(path, 'close', descriptor),
    }
  }
  return {
    open,
    rename: (from, to) => retryWhileBusy(() => threads.call(from, 'rename', from, to)),
    remove: path => retryWhileBusy(() => threads.call(path, 'remove', path)),
    makeDirectory: path => threads.call(path, 'makeDirectory', path),
    list: path => threads.call(path, 'list', path),
    stat: path => threads.call(path, 'stat', path),
    syncDirectory: async path => (isWindows ? undefined : threads.call(path, 'syncDirectory', path)),
  }
}
