import type { AuditRecord } from '@vivarium/monitor'
import { pathProblem } from '@vivarium/zookeeper-protocol'
import { z } from 'zod'
import type { Content } from './records.ts'

export interface ZnodeAcl {
  scheme: string
  id: string
  /** Letters of `cdrwa`: create, delete, read, write, admin. */
  permissions: string
}

export interface ZnodeStat {
  /** Zxids as hexadecimal text: they are longer than JavaScript's numbers. */
  created: string
  modified: string
  createdMs: number
  modifiedMs: number
  version: number
  aclVersion: number
  children: number
  sizeBytes: number
  /** Session that owns the znode; null if it is not ephemeral. */
  owner: string | null
}

export interface ZnodeChild {
  name: string
  /** Number of its children; null if they were not counted. */
  children: number | null
  isEphemeral: boolean
}

export interface ZnodeView {
  path: string
  data: Content | null
  stat: ZnodeStat
  /** null if the session may not read it. */
  acl: ZnodeAcl[] | null
  /** The number of children that match the filter. */
  found: number
  /** The first 1000 of them, in alphabetical order. */
  children: ZnodeChild[]
}

/** An event of ZooKeeper's audit log. */
export type ZnodeChange = Pick<
  AuditRecord,
  'ts' | 'user' | 'operation' | 'result' | 'server' | 'ip' | 'session' | 'acl'
>

export interface ZnodeChanges {
  /** Whether the monitor publishes an audit log at all. */
  isAudited: boolean
  /** Newest first. */
  changes: ZnodeChange[]
}

/** One line of an export: a znode with its data, as text if it is UTF-8. */
export interface ZnodeCopy {
  path: string
  text?: string | undefined
  base64?: string | undefined
  /** Missing in exports before 0.7. */
  acl?: ZnodeAcl[] | undefined
  /** The number of its next sequential child; missing if it has never had a child. */
  sequence?: number | undefined
}

export interface ImportResult {
  created: number
  replaced: number
  /** Number of existing znodes that were left as they are. */
  kept: number
  /** Number of new znodes that everybody may read and change, because their copies have no ACL. */
  withoutAcl: number
  /** The missing ancestors that are created too, empty and open to everybody, because the file lacks them. */
  parents?: string[] | undefined
}

/** `hidden`: the dashboard's ZooKeeper user may not read this version. null: the znode does not exist. */
export type ZnodeVersion = { data: Content; acl: ZnodeAcl[] } | 'hidden' | null

export interface ZnodeDifference {
  path: string
  before: ZnodeVersion
  after: ZnodeVersion
}

export interface ZnodePast {
  /** The time from which the transaction logs are complete. */
  fromMs: number
  /** Both lists have the newest first. */
  changes: (ZnodeDifference & { ts: number; zxid: string; session: string; isEphemeral: boolean })[]
  deletedChildren: { path: string; ts: number }[]
  notices: string[]
}

export interface RestoreResult {
  /** The number of znodes that are created, changed or deleted. `changes` has the first 100. */
  total: number
  changes: ZnodeDifference[]
  notices: string[]
}

const path = z
  .string()
  .max(4096)
  .superRefine((text, context) => {
    const problem = pathProblem(text)
    if (problem !== null)
      context.addIssue({ code: 'custom', message: `is not valid in ZooKeeper: the ${problem}` })
  })
export const znodePlace = z.object({ path })
export const znodeQuery = z.object({ path, filter: z.string().max(200).optional() })
export const znodeExport = z.object({ path, isPreview: z.enum(['true', 'false']).optional() })
const zxid = z.string().regex(/^0x[\da-f]{1,16}$/, 'is written like 0x1a')
export const znodeRestore = z.strictObject({
  path,
  /** The transaction that is undone, with all later ones, and its time. */
  beforeZxid: zxid,
  ts: z.int().min(0),
  /** Restores the znodes below `path` too, and deletes those that were created later. */
  isRecursive: z.boolean().default(false),
  isPreview: z.boolean().default(false),
})
export type ZnodeRestore = z.output<typeof znodeRestore>
const content = z.string()
export const newZnode = z.strictObject({ path, data: content })
export const znodeEdit = z.strictObject({
  path,
  data: content,
  /** The version that was edited: if another client has changed the znode since, the change is refused. */
  version: z.number().int(),
  /** The `created` of its stat: if the znode was deleted and created again since, the change is refused. */
  created: zxid.optional(),
})
export const aclEdit = z.strictObject({
  path,
  acl: z
    .array(
      z.strictObject({ scheme: z.string(), id: z.string(), permissions: z.string().regex(/^[cdrwa]+$/) }),
    )
    .min(1),
  aclVersion: z.number().int(),
  created: zxid.optional(),
})
export const znodeImport = z.strictObject({
  znodes: z
    .array(
      z.strictObject({
        path,
        text: content.optional(),
        base64: content.optional(),
        acl: z
          .array(
            z.strictObject({
              scheme: z.string(),
              id: z.string(),
              permissions: z.string().regex(/^[cdrwa]*$/),
            }),
          )
          .min(1)
          .optional(),
        sequence: z.int().min(0).optional(),
      }),
    )
    .min(1)
    .max(20_000),
  /** Overwrites the data of existing znodes. */
  replaces: z.boolean().default(false),
  /** Only counts the znodes that would be written. */
  isPreview: z.boolean().default(false),
})
export const znodeChangesQuery = z.object({
  path,
  /** The znode's `modifiedMs`, which finds its last change even if that was long ago. */
  modifiedMs: z.coerce.number().int().min(0).optional(),
})
export const znodeSearch = z.object({ path, text: z.string().min(1).max(200) })
