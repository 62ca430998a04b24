import { DirectoryStore, type ObjectStore, S3Store, withPrefix } from '@vivarium/log-storage'
import type { Disk } from '@vivarium/platform'
import type { RemoteStore } from './remote-store.ts'

/** Timeout for operations on a shared directory. */
const folderTimeoutMs = 30_000

/** Rejects with a ConfigError if the library for S3 is missing. */
export async function openStore(disk: Disk, store: RemoteStore): Promise<ObjectStore> {
  const opened =
    store.kind === 's3'
      ? await S3Store.open(store.bucket)
      : new DirectoryStore(disk.isolated?.(folderTimeoutMs) ?? disk, store.path, { mustExist: true })
  return withPrefix(opened, store.prefix)
}
