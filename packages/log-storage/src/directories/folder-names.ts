/**
 * Directories inside a log directory, by name:
 *
 * | name                              | left by                                    | at startup                       |
 * |-----------------------------------|--------------------------------------------|----------------------------------|
 * | `orders-0`                        | a replica                                  | opened                           |
 * | `orders-0.<32 hex digits>-delete` | an unfinished deletion                     | removed                          |
 * | `orders-0.<32 hex digits>-future` | a replica being moved to this directory    | removed, and the move restarts   |
 * | `orders-0.<32 hex digits>-stray`  | a replica that was unknown to the cluster  | left to the operator             |
 * | the same, with a `kept.json`      | a deleted topic that is kept               | listed in `kept-logs.ts`         |
 * | the same, with `unassigned.json`  | a replica that was taken from this broker  | listed in `kept-logs.ts`         |
 * | anything else                     | somebody else                              | the broker refuses to start      |
 */
export interface FolderName {
  topic: string
  partition: number
  kind: 'log' | 'delete' | 'future' | 'stray'
}

/**
 * The directories that are not partitions but are allowed in a log directory: Kafka's own directories,
 * `lost+found` at the root of a file system, and the data of a single node's embedded ZooKeeper server.
 */
const foreign = new Set([
  'remote-log-index-cache',
  '__cluster_metadata-0',
  'lost+found',
  'embedded-zookeeper',
])
const longestName = 255

/** Returns null for a directory that does not belong in a log directory. */
export function parseFolderName(name: string): FolderName | 'foreign' | null {
  if (foreign.has(name)) return 'foreign'
  const match = /^(.+)-(\d+)(?:\.[0-9a-f]{32}-(delete|future|stray))?$/.exec(name)
  if (match === null) return null
  const [, topic, partition, kind] = match
  return { topic: topic!, partition: Number(partition), kind: (kind ?? 'log') as FolderName['kind'] }
}

/**
 * Returns the directory name for a log that is being deleted, is being moved here, or has been set aside.
 * `unique` must be 32 hexadecimal digits.
 */
export function folderNameFor(
  topic: string,
  partition: number,
  kind: 'delete' | 'future' | 'stray',
  unique: string,
): string {
  const ending = `-${partition}.${unique}-${kind}`
  return `${topic.slice(0, longestName - ending.length)}${ending}`
}
