// For the tools that read a server's files. Not part of the public API.
export { readSnapshot } from './storage/snapshot-reader.ts'
export { DataTree } from './tree/data-tree.ts'
export { ownerKind } from './tree/ephemeral-owner.ts'
