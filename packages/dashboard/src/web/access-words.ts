import type { AccessView, Acl } from '../api/access.ts'

type Operation = Acl['operation']
type Resource = Pick<Acl, 'resourceType' | 'resourceName' | 'patternType'>

const verbs: Record<Operation, string> = {
  ALL: 'do everything with',
  READ: 'read',
  WRITE: 'write to',
  CREATE: 'create',
  DELETE: 'delete',
  ALTER: 'change',
  DESCRIBE: 'see',
  CLUSTER_ACTION: 'act as a broker of',
  DESCRIBE_CONFIGS: 'see the configuration of',
  ALTER_CONFIGS: 'change the configuration of',
  IDEMPOTENT_WRITE: 'write without duplicates in',
  CREATE_TOKENS: 'create tokens for',
  DESCRIBE_TOKENS: 'see the tokens of',
}
const things: Record<Acl['resourceType'], string> = {
  TOPIC: 'topic',
  GROUP: 'group',
  CLUSTER: 'cluster',
  TRANSACTIONAL_ID: 'transactional id',
  DELEGATION_TOKEN: 'token',
  USER: 'user',
}

/** `topic orders`, `every topic`, `topics that begin with shop-` */
export function resourceInWords({ resourceType, resourceName, patternType }: Resource): string {
  const thing = things[resourceType]
  if (resourceType === 'CLUSTER') return 'the cluster'
  if (patternType === 'PREFIXED') return `${thing}s that begin with ${resourceName}`
  return resourceName === '*' ? `every ${thing}` : `${thing} ${resourceName}`
}

/** ACLs of one resource, as one sentence without its subject. */
export interface Sentence {
  text: string
  acls: Acl[]
}

/** `may read and see topic orders`; one sentence for each resource. */
export function sentencesOf(acls: readonly Acl[]): Sentence[] {
  const keyOf = ({ resourceType, resourceName, patternType, permissionType, host }: Acl) =>
    [resourceType, patternType, resourceName, permissionType, host].join(' ')
  return [...Map.groupBy(acls, keyOf).values()].map(same => {
    const { permissionType, host } = same[0]!
    const doing = same.map(({ operation }) => verbs[operation])
    const list = doing.length < 2 ? doing.join() : `${doing.slice(0, -1).join(', ')} and ${doing.at(-1)}`
    const may = permissionType === 'ALLOW' ? 'may' : 'may not'
    return {
      text: `${may} ${list} ${resourceInWords(same[0]!)}${host === '*' ? '' : ` from ${host}`}`,
      acls: same,
    }
  })
}

/** Operations that users ask about. */
export const actions = [
  { text: 'read topic', resourceType: 'TOPIC', operation: 'READ' },
  { text: 'write to topic', resourceType: 'TOPIC', operation: 'WRITE' },
  { text: 'create topic', resourceType: 'TOPIC', operation: 'CREATE' },
  { text: 'delete topic', resourceType: 'TOPIC', operation: 'DELETE' },
  { text: 'see topic', resourceType: 'TOPIC', operation: 'DESCRIBE' },
  { text: 'change the configuration of topic', resourceType: 'TOPIC', operation: 'ALTER_CONFIGS' },
  { text: 'read as group', resourceType: 'GROUP', operation: 'READ' },
  { text: 'delete group', resourceType: 'GROUP', operation: 'DELETE' },
  { text: 'write in transactions as', resourceType: 'TRANSACTIONAL_ID', operation: 'WRITE' },
] as const

export interface Question {
  principal: string
  resourceType: Acl['resourceType']
  operation: Operation
  name: string
}

/** For each operation, the other operations whose permission implies it. */
const impliedBy: Partial<Record<Operation, readonly Operation[]>> = {
  DESCRIBE: ['READ', 'WRITE', 'DELETE', 'ALTER'],
  DESCRIBE_CONFIGS: ['ALTER_CONFIGS'],
}

/** Evaluates ACLs as the brokers do: Deny takes precedence over Allow. `because` explains the result. */
export function mayDo(view: AccessView, question: Question): { isAllowed: boolean; because: string } {
  const { principal, resourceType, operation, name } = question
  if (!view.isEnforced) return { isAllowed: true, because: 'the brokers have no authorizer' }
  if (view.superUsers?.includes(principal))
    return { isAllowed: true, because: `${principal} is a super user` }
  const about = view.acls.filter(
    acl =>
      acl.resourceType === resourceType &&
      (acl.patternType === 'PREFIXED'
        ? name.startsWith(acl.resourceName)
        : acl.resourceName === name || acl.resourceName === '*'),
  )
  if (about.length === 0)
    return view.allowsUnlisted
      ? { isAllowed: true, because: 'nothing has been said about it, and the brokers allow that' }
      : { isAllowed: false, because: 'nothing has been said about it' }
  const find = (permission: Acl['permissionType'], operations: readonly Operation[]) =>
    about.find(
      acl =>
        acl.permissionType === permission &&
        (acl.principal === principal || acl.principal === 'User:*') &&
        // Ignore ACLs for a specific host, because they neither allow nor deny an operation in general.
        acl.host === '*' &&
        (acl.operation === 'ALL' || operations.includes(acl.operation)),
    )
  const said = (acl: Acl) => `${acl.principal} ${sentencesOf([acl])[0]!.text}`
  const ban = find('DENY', [operation])
  if (ban !== undefined) return { isAllowed: false, because: said(ban) }
  const permission = find('ALLOW', [operation, ...(impliedBy[operation] ?? [])])
  return permission === undefined
    ? { isAllowed: false, because: 'others may use it, but nothing allows it to them' }
    : { isAllowed: true, because: said(permission) }
}

export const programs = {
  producer: 'Producer',
  consumer: 'Consumer',
  streams: 'Streams application',
} as const
export type Program = keyof typeof programs

/** Reads `anna` or `User:anna`. A name may contain colons itself, as `spiffe://shop/web` does. */
export function principalOf(typed: string): string {
  const name = typed.trim().replace(/^user:\s*/i, '')
  return /^[A-Z][a-z]+:/.test(name) ? name : `User:${name}`
}

/** Says why ACLs for these inputs would not do what the user means; null if they would. */
export function grantProblem({
  principal,
  topic,
  id,
}: {
  principal: string
  topic: string
  id: string
}): string | null {
  // A distinguished name has commas, too.
  if (principal.includes(',') && !principal.includes('=')) return 'Grant access to one user at a time.'
  if (principal.includes('*') && principal !== 'User:*') return 'A user is one name, or * for everybody.'
  const pattern = [...namesIn(topic), ...namesIn(id)].find(name => name.slice(0, -1).includes('*'))
  if (pattern !== undefined)
    return `Kafka matches only the beginning of a name, as in shop-*, so ${pattern} would match nothing.`
  const invalid = namesIn(topic).find(name => !/^[\w.-]*\*?$/.test(name))
  return invalid === undefined
    ? null
    : `No topic can be named “${invalid}”. Separate several topics with commas.`
}

function namesIn(list: string): string[] {
  return list.split(',').flatMap(name => name.trim() || [])
}

/**
 * Returns the ACLs that a client needs. `topic` and `id` may list several names, separated by commas. A name
 * that ends with `*` is a prefix.
 */
export function aclsFor(
  program: Program,
  { principal, topic, id }: { principal: string; topic: string; id: string },
): Acl[] {
  const allow = (resourceType: Acl['resourceType'], names: string, ...operations: Operation[]): Acl[] =>
    namesIn(names).flatMap(name =>
      operations.map(operation => ({
        resourceType,
        principal,
        operation,
        host: '*',
        permissionType: 'ALLOW' as const,
        resourceName: name.length > 1 && name.endsWith('*') ? name.slice(0, -1) : name,
        patternType: name.length > 1 && name.endsWith('*') ? ('PREFIXED' as const) : ('LITERAL' as const),
      })),
    )
  const prefixes = namesIn(id)
    .map(name => name.replace(/\*?$/, '*'))
    .join()
  switch (program) {
    case 'producer':
      return allow('TOPIC', topic, 'WRITE')
    case 'consumer':
      return [...allow('TOPIC', topic, 'READ'), ...allow('GROUP', id, 'READ')]
    case 'streams':
      return [
        ...allow('TOPIC', topic, 'READ', 'WRITE'),
        // A stream application keeps its state in topics whose names begin with its id.
        ...allow('TOPIC', prefixes, 'ALL'),
        ...allow('GROUP', prefixes, 'ALL'),
        ...allow('TRANSACTIONAL_ID', prefixes, 'ALL'),
      ]
  }
}
