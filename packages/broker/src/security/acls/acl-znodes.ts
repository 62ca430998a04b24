import { ZnodeError } from '../../metadata/zookeeper-layout.ts'
import {
  type AclEntry,
  type Operation,
  operations,
  permissionTypes,
  type ResourcePattern,
  type ResourceType,
  resourceTypes,
} from './acl.ts'

// The znodes in which Kafka stores ACLs, one for each resource pattern. Literal and prefixed patterns have
// trees of their own.

export const aclRoots = { Literal: '/kafka-acl', Prefixed: '/kafka-acl-extended/prefixed' } as const
export const changeRoots = { Literal: '/kafka-acl-changes', Prefixed: '/kafka-acl-extended-changes' } as const

export function aclPath({ type, name, patternType }: ResourcePattern): string {
  return `${aclRoots[patternType]}/${type}/${name}`
}

export function writeAcls(entries: readonly AclEntry[]): string {
  const acls = entries.map(({ principal, permissionType, operation, host }) => ({
    principal,
    permissionType,
    operation,
    host,
  }))
  return JSON.stringify({ version: 1, acls })
}

export function readAcls(path: string, data: Buffer | null): AclEntry[] {
  let json: { version?: unknown; acls?: unknown }
  try {
    json = JSON.parse(data?.toString('utf8') ?? '')
  } catch (cause) {
    throw new ZnodeError(path, 'is not valid JSON', { cause })
  }
  if (json?.version !== 1 || !Array.isArray(json.acls))
    throw new ZnodeError(path, 'holds no ACLs of version 1')
  return json.acls.map((acl: Record<string, unknown>) => {
    const operation = wordIn(operations, acl.operation) as Operation | null
    const permissionType = wordIn(permissionTypes, acl.permissionType) as AclEntry['permissionType'] | null
    // An entry that is not understood could be a Deny, so all of them are rejected together.
    if (operation === null || permissionType === null || typeof acl.principal !== 'string')
      throw new ZnodeError(path, `has an invalid entry: ${JSON.stringify(acl)}`)
    return { principal: acl.principal, permissionType, operation, host: String(acl.host ?? '*') }
  })
}

/** Tells the other brokers which pattern has changed. */
export function writeAclChange({ type, name, patternType }: ResourcePattern): string {
  const word = enumName(type)
  if (patternType === 'Literal') return `${word}:${name}`
  return JSON.stringify({ version: 1, resourceType: word, name, patternType: 'PREFIXED' })
}

/** Java's name of the type, such as `TRANSACTIONAL_ID`. */
export function enumName(type: string): string {
  return type.replace(/(?!^)([A-Z])/g, '_$1').toUpperCase()
}

export function readAclChange(path: string, data: Buffer | null): ResourcePattern {
  const text = data?.toString('utf8') ?? ''
  const isLiteral = path.startsWith(changeRoots.Literal)
  const colon = text.indexOf(':')
  const [word, name] = isLiteral ? [text.slice(0, colon), text.slice(colon + 1)] : extended(path, text)
  const type = wordIn(resourceTypes, word) as ResourceType | null
  if (type === null) throw new ZnodeError(path, 'does not name a resource')
  return { type, name, patternType: isLiteral ? 'Literal' : 'Prefixed' }
}

function extended(path: string, text: string): [unknown, string] {
  try {
    const { resourceType, name } = JSON.parse(text)
    return [resourceType, String(name)]
  } catch (cause) {
    throw new ZnodeError(path, 'is not valid JSON', { cause })
  }
}

/** Finds a word of a table, however it is written: `ClusterAction`, `CLUSTER_ACTION`. */
function wordIn(table: Readonly<Record<string, number>>, word: unknown): string | null {
  const plain = String(word).replaceAll('_', '').toLowerCase()
  return Object.keys(table).find(name => name.toLowerCase() === plain) ?? null
}
