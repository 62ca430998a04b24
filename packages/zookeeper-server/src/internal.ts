// For the tools that read a server's files. Not part of the public API.

export { foreignLineFix } from './port-error.ts'
export { DataError } from './storage/data-error.ts'
export { listFiles, type NamedFile } from './storage/file-names.ts'
export { readSnapshot } from './storage/snapshot-reader.ts'
export { readLog } from './storage/txn-log-reader.ts'
export { DataTree } from './tree/data-tree.ts'
export { ownerKind } from './tree/ephemeral-owner.ts'
export { decodeEntry, type Entry } from './tree/txn.ts'
