/**
 * Copies znodes with their data, their ACLs and the counters of their sequential children. An import first
 * looks for everything that it could not write faithfully, and refuses before it has changed a znode.
 */
import { createZnodes, maxSequenceSteps } from '@vivarium/backup/internal/znode-creation'
import { rehearse } from '@vivarium/backup/internal/znode-rehearsal'
import { Refusal } from '@vivarium/jobs/internal'
import { getOrInsert, readAhead } from '@vivarium/platform/internal/base'
import { errorCode, type Operation, type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import { parentOf } from '@vivarium/zookeeper-protocol'
import { nextSequenceNumber } from '@vivarium/zookeeper-protocol/internal'
import type { ImportResult, ZnodeAcl, ZnodeCopy } from '../../api/znodes.ts'
import { protectAuditZnodes } from '../users/audit-protection.ts'
import { aclOf, entryOf } from './znode-acls.ts'
import { demandFittingSize } from './znode-size.ts'

const openAcl: ZnodeAcl[] = [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }]

/** Data of a copy; binary data is stored as base64. */
function bytesOf({ text, base64 }: ZnodeCopy): Buffer | null {
  if (base64 !== undefined) return Buffer.from(base64, 'base64')
  return text === undefined ? null : Buffer.from(text)
}

/** Copies a znode, so that it can be written again. Returns null if it is gone or ephemeral. */
export async function copyOf(client: ZooKeeper, path: string): Promise<ZnodeCopy | null> {
  const found = await Promise.all([client.getData(path), client.getAcl(path)]).catch(nullOn(errorCode.NONODE))
  if (found?.[0].stat.ephemeralOwner !== 0n) return null
  const [{ data, stat }, { acl }] = found
  const sequence = nextSequenceNumber(stat)
  return { path, ...contentOf(data), acl: acl.map(aclOf), ...(sequence > 0 && { sequence }) }
}

function contentOf(data: Buffer | null): Pick<ZnodeCopy, 'text' | 'base64'> {
  if (data === null) return {}
  const text = data.toString('utf8')
  return Buffer.from(text).equals(data) ? { text } : { base64: data.toString('base64') }
}

/** Writes copies. Existing znodes keep their data, unless `replaces` is set. */
export async function writeCopies(
  client: ZooKeeper,
  copies: readonly ZnodeCopy[],
  { replaces, isPreview }: { replaces: boolean; isPreview: boolean },
): Promise<ImportResult> {
  for (const copy of copies) demandFittingSize(copy.path, bytesOf(copy))
  const [missing, existing]: [ZnodeCopy[], ZnodeCopy[]] = [[], []]
  for await (const [copy, stat] of readAhead(withSequences(copies), ({ path }) => client.exists(path))) {
    if ((copy.sequence ?? 0) - (stat === null ? 0 : nextSequenceNumber(stat)) > maxSequenceSteps)
      throw refusal(
        copy,
        'has had too many children to restore their counter',
        'remove its sequence from the file, if its children are not sequential',
      )
    if (stat === null) missing.push(copy)
    else existing.push(copy)
  }
  const replaced = replaces ? existing : []
  protectAuditZnodes([...missing, ...replaced].map(({ path }) => path))
  const parents = await checkCreations(client, missing)
  for (const copy of replaced) await checkReplacement(client, copy)
  if (!isPreview) {
    const warn = (problem: string) => {
      throw new Refusal('conflict', `The import is incomplete. ${problem}`)
    }
    await createZnodes(client, missing.map(savedOf), existing.map(savedOf), { warn })
    for (const copy of replaced) await client.setData(copy.path, bytesOf(copy))
  }
  return {
    created: missing.length,
    replaced: replaced.length,
    kept: existing.length - replaced.length,
    withoutAcl: missing.filter(({ acl }) => acl === undefined).length,
    ...(parents.length > 0 && { parents }),
  }
}

/** Infers the counters that older exports lack from the numbers at the end of the children's names. */
function withSequences(copies: readonly ZnodeCopy[]): ZnodeCopy[] {
  const inferred = new Map<string | null, number>()
  for (const { path } of copies) {
    const number = Number(/\d{10}$/.exec(path)?.[0] ?? 0)
    // A larger number is more likely a time than a sequence number.
    if (number < maxSequenceSteps)
      inferred.set(parentOf(path), Math.max(number + 1, inferred.get(parentOf(path)) ?? 0))
  }
  return copies.map(copy => ({ ...copy, sequence: copy.sequence ?? inferred.get(copy.path) }))
}

function savedOf(copy: ZnodeCopy) {
  const { path, acl = openAcl, sequence = 0 } = copy
  return {
    path,
    data: bytesOf(copy)?.toString('base64') ?? null,
    acl: acl.map(entryOf),
    sequence,
    modifiedMs: 0,
  }
}

/**
 * Asks the server whether it takes each ACL, and whether this session may create children of the existing ancestors.
 * Returns the missing ancestors that are not among the copies.
 */
async function checkCreations(client: ZooKeeper, missing: readonly ZnodeCopy[]): Promise<string[]> {
  const exists = new Map(missing.map(({ path }) => [path, Promise.resolve(false)]))
  const isThere = (path: string) =>
    getOrInsert(exists, path, async () => (await client.exists(path)) !== null)
  const tried = new Set<string>()
  const ancestors = new Set<string>()
  for (const copy of missing) {
    const { acl = openAcl } = copy
    if (acl.some(({ scheme, id }) => scheme === 'digest' && id.endsWith(':x')))
      throw refusal(
        copy,
        'was exported without the password hashes of its ACL',
        'export it as a user with its admin permission, or write its ACL into the file',
      )
    let path = copy.path
    while (!(await isThere(parentOf(path)!))) {
      path = parentOf(path)!
      ancestors.add(path)
    }
    const question = JSON.stringify([parentOf(path), acl])
    if (!tried.has(question)) await checkWrite(client, copy, { op: 'create', path, acl: acl.map(entryOf) })
    tried.add(question)
  }
  for (const { path } of missing) ancestors.delete(path)
  return [...ancestors].sort()
}

/** The data of a protected znode must not get into one that others can read. */
async function checkReplacement(client: ZooKeeper, copy: ZnodeCopy): Promise<void> {
  const textOf = (acl: readonly ZnodeAcl[]) =>
    JSON.stringify(acl.map(entry => JSON.stringify(entryOf(entry))).sort())
  const { acl } = await client.getAcl(copy.path)
  if (copy.acl !== undefined && textOf(copy.acl) !== textOf(acl.map(aclOf)))
    throw refusal(copy, 'exists with another ACL', 'change its ACL, or delete it')
  await checkWrite(client, copy, { op: 'setData', path: copy.path, data: null })
}

async function checkWrite(client: ZooKeeper, copy: ZnodeCopy, operation: Operation): Promise<void> {
  const error = await rehearse(client, operation)
  if (error === null) return
  if (error.code === errorCode.INVALIDACL)
    throw refusal(copy, 'has an ACL that this ensemble does not accept', 'change its ACL in the file')
  if (error.code === errorCode.NOAUTH)
    throw refusal(
      copy,
      'may not be written by the dashboard',
      'give the dashboard’s ZooKeeper user the permission',
    )
  throw error
}

function refusal({ path }: ZnodeCopy, problem: string, fix: string): Refusal {
  return new Refusal('conflict', `Nothing was imported, because ${path} ${problem}. Fix: ${fix}`)
}

/** Returns a rejection handler that turns errors with these codes into null. */
export function nullOn(...codes: number[]): (error: unknown) => null {
  return error => {
    if (error instanceof ZooKeeperError && codes.includes(error.code)) return null
    throw error
  }
}
