/**
 * Compares two readings of settings, ACLs, quotas or users, and describes each change with its undo. Pure.
 */
import type { Acl, Quota, ScramUser } from '@vivarium/kafka-client'
import { looksLikeCredential } from '@vivarium/platform/internal/base'
import type { ClusterChange } from '../../records/clients.ts'

export type Difference = Omit<ClusterChange, 'ts'>

/** Every reassignment rewrites these lists, which have an entry for each replica. */
const throttledReplicas = /\.throttled\.replicas$/
/** Apache's brokers may call this setting sensitive and withhold its value, but still show that it is set. */
const throttledRate = /\.replication\.throttled\.rate$/
/** The broker's settings that stand in for `log.retention.ms`, in their order of precedence. */
const retentionUnits = new Map([
  ['log.retention.ms', 1],
  ['log.retention.minutes', 60_000],
  ['log.retention.hours', 3_600_000],
])

/** The sources of a value, as DescribeConfigs numbers them. A lower source overrides a higher one. */
export const source = { topic: 1, broker: 2, allBrokers: 3, default: 5 } as const

/** The effective values of a topic's or broker's settings. */
export type Settings = ReadonlyMap<string, { value: string | null; source: number }>

/** Takes the settings of a DescribeConfigs response, except for any that may hold a secret. */
export function settingsIn(
  configs: readonly { name: string; value: string | null; configSource: number; isSensitive: boolean }[],
): Settings {
  return new Map(
    configs
      // Brokers withhold sensitive values, but may not know that the setting of a plugin is one.
      .filter(
        ({ name, value, isSensitive }) =>
          (!isSensitive && !looksLikeCredential(name, value ?? '')) || throttledRate.test(name),
      )
      .map(({ name, value, configSource }) => [name, { value, source: configSource }]),
  )
}

/** Expresses the change of a broker's setting as a change of the topic setting whose default it is. */
function asTopicDefault(setting: string, before: Settings, after: Settings): Partial<Difference> {
  if (retentionUnits.has(setting))
    return { key: 'retention.ms', from: retentionMsIn(before), to: retentionMsIn(after) }
  return { key: setting === 'message.max.bytes' ? 'max.message.bytes' : setting.replace(/^log\./, '') }
}

function retentionMsIn(settings: Settings): string | null {
  for (const [setting, unitMs] of retentionUnits) {
    const value = settings.get(setting)?.value
    if (value != null) return String(Number(value) * unitMs)
  }
  return null
}

/**
 * Formats a command for a POSIX shell. `connection` has the options with which a tool reaches the cluster.
 */
function command(tool: string, connection: readonly string[], ...words: string[]): string {
  const quoted = (word: string) =>
    /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
  return [tool, ...connection, ...words].map(quoted).join(' ')
}

/** Returns the command that sets a value, or deletes the value if it is null. */
function alterCommand(
  connection: readonly string[],
  entity: readonly string[],
  key: string,
  value: string | null,
): string {
  const edit =
    value === null
      ? ['--delete-config', key]
      : ['--add-config', `${key}=${value.includes(',') ? `[${value}]` : value}`]
  return command('kafka-configs.sh', connection, '--alter', ...entity, ...edit)
}

function entityOptions(type: string, name: string | null): string[] {
  return ['--entity-type', type, ...(name === null ? ['--entity-default'] : ['--entity-name', name])]
}

function sentence(key: string, owner: string, from: string | null, to: string | null): string {
  if (from === null) return `${key} of ${owner} was set to ${to}`
  return to === null
    ? `${key} of ${owner} was removed (it was ${from})`
    : `${key} of ${owner} was changed from ${from} to ${to}`
}

export function settingDifferences(
  { kind, name }: { kind: 'topic' | 'broker'; name: string },
  before: Settings,
  after: Settings,
  connection: readonly string[],
): Difference[] {
  const unset = { value: null, source: source.default }
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((setting): Difference[] => {
    const [old = unset, now = unset] = [before.get(setting), after.get(setting)]
    const level = Math.min(old.source, now.source)
    // An upgrade adds and removes settings, which nobody has changed.
    const isOfUpgrade = level === source.default && (old === unset || now === unset)
    if (old.value === now.value || isOfUpgrade || throttledReplicas.test(setting)) return []
    // A default that a topic inherits is reported once, as a change of the brokers.
    if (kind === 'topic' && level !== source.topic) return []
    const isOfAll = level === source.allBrokers
    const owner = kind === 'topic' ? `topic ${name}` : isOfAll ? 'all brokers' : `broker-${name}`
    const text = sentence(setting, owner, old.value, now.value)
    const change = {
      kind,
      name: isOfAll ? '' : name,
      key: setting,
      from: old.value,
      to: now.value,
      text,
      ...(kind === 'broker' && asTopicDefault(setting, before, after)),
    }
    if (level > source.allBrokers) return [{ ...change, text: `${text} in its server.properties` }]
    const entity = entityOptions(`${kind}s`, isOfAll ? null : name)
    return [
      { ...change, undo: alterCommand(connection, entity, setting, old.source === level ? old.value : null) },
    ]
  })
}

/** Only Vivarium's brokers report writes to a deleted topic, so only their command is ever shown. */
export function deletionOf(name: string, connection: readonly string[]): Difference {
  const undo = command('vivarium', ['undelete', name], ...connection)
  return { kind: 'deletion', name, key: '', from: name, to: null, text: `Topic ${name} was deleted`, undo }
}

/** Ends a deletion, which then cannot be blamed for the errors with which any new topic begins. */
export function recreationOf(name: string): Difference {
  return { kind: 'deletion', name, key: '', from: null, to: name, text: `Topic ${name} exists again` }
}

export function aclDifferences(
  before: readonly Acl[],
  after: readonly Acl[],
  connection: readonly string[],
): Difference[] {
  const byKey = (acls: readonly Acl[]) => new Map(acls.map(acl => [JSON.stringify(acl), acl]))
  const [old, now] = [byKey(before), byKey(after)]
  const restricted = new Set(before.map(resourceOf))
  const removed = [...old].filter(([key]) => !now.has(key))
  const added = [...now].filter(([key]) => !old.has(key))
  return [
    ...removed.map(([, acl]) => aclDifference(acl, false, connection)),
    ...added.map(([, acl]) => ({
      ...aclDifference(acl, true, connection),
      ...(!restricted.has(resourceOf(acl)) && { isFirstAcl: true as const }),
    })),
  ]
}

function resourceOf({ resourceType, resourceName, patternType }: Acl): string {
  return `${resourceType.toLowerCase().replace('_', ' ')} ${resourceName}${patternType === 'PREFIXED' ? '*' : ''}`
}

function aclDifference(acl: Acl, isAdded: boolean, connection: readonly string[]): Difference {
  const { resourceType, resourceName, patternType, principal, host, permissionType } = acl
  const operation = acl.operation
    .toLowerCase()
    .replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase())
  const permission = permissionType.toLowerCase()
  const key = `${permission === 'allow' ? 'allows' : 'denies'} ${operation} to ${principal}${host === '*' ? '' : ` from ${host}`}`
  const resourceOption =
    resourceType === 'USER' ? '--user-principal' : `--${resourceType.toLowerCase().replace('_', '-')}`
  const undo = command(
    'kafka-acls.sh',
    connection,
    ...(isAdded ? ['--remove', '--force'] : ['--add']),
    ...[`--${permission}-principal`, principal, '--operation', operation],
    ...(host === '*' ? [] : [`--${permission}-host`, host]),
    ...(resourceType === 'CLUSTER' ? [resourceOption] : [resourceOption, resourceName]),
    ...(patternType === 'PREFIXED' ? ['--resource-pattern-type', 'prefixed'] : []),
  )
  const name = resourceOf(acl)
  const text = `An ACL that ${key} on ${name} was ${isAdded ? 'added' : 'deleted'}`
  return {
    kind: 'acl',
    name,
    key,
    from: isAdded ? null : permission,
    to: isAdded ? permission : null,
    acl,
    text,
    undo,
  }
}

export function quotaDifferences(
  before: readonly Quota[],
  after: readonly Quota[],
  connection: readonly string[],
): Difference[] {
  const partsOf = ({ entity }: Quota) => Object.entries(entity).sort(([a], [b]) => (a < b ? 1 : -1))
  const nameOf = (quota: Quota) =>
    partsOf(quota)
      .map(([type, name]) => (name === null ? `the default ${type}` : `${type} ${name}`))
      .join(' with ')
  const byName = (quotas: readonly Quota[]) => new Map(quotas.map(quota => [nameOf(quota), quota]))
  const [old, now] = [byName(before), byName(after)]
  return [...new Map([...old, ...now])].flatMap(([name, quota]) => {
    const [oldLimits = {}, limits = {}] = [old.get(name)?.limits, now.get(name)?.limits]
    const options = partsOf(quota).flatMap(([type, value]) =>
      entityOptions(`${type.replace('-id', '')}s`, value),
    )
    return Object.keys({ ...oldLimits, ...limits })
      .filter(key => oldLimits[key] !== limits[key])
      .map((key): Difference => {
        const [from = null, to = null] = [oldLimits[key]?.toString(), limits[key]?.toString()]
        const undo = alterCommand(connection, options, key, from)
        return {
          kind: 'quota',
          name,
          key,
          from,
          to,
          entity: quota.entity,
          text: sentence(key, name, from, to),
          undo,
        }
      })
  })
}

/**
 * Kafka reveals only that a credential exists, and its number of iterations. `rewritten` names the users
 * whose entry was written for another reason than a quota, which then was a new password.
 */
export function credentialDifferences(
  before: readonly ScramUser[],
  after: readonly ScramUser[],
  rewritten: ReadonlySet<string>,
  connection: readonly string[],
): Difference[] {
  const users = new Map(after.map(user => [user.name, user]))
  return before.flatMap(({ name, mechanisms, iterations }) => {
    const now = users.get(name)?.iterations ?? {}
    const isReplaced = rewritten.has(name) && JSON.stringify(now) === JSON.stringify(iterations)
    return mechanisms
      .filter(mechanism => isReplaced || now[mechanism] !== iterations[mechanism])
      .map((key): Difference => {
        const to = now[key] === undefined ? null : 'new password'
        const text = `The ${key} credential of user ${name} was ${to === null ? 'deleted' : 'replaced'}`
        const undo = alterCommand(connection, entityOptions('users', name), key, '[password=OLD_PASSWORD]')
        return { kind: 'credential', name, key, from: 'old password', to, text, undo }
      })
  })
}
