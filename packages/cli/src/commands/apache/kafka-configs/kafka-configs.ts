import { readFile } from 'node:fs/promises'
import {
  Admin,
  type Cluster,
  type ConfigEntry,
  type ConfigResource,
  ServerError,
} from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { parseProperties } from '@vivarium/platform'
import { garbledWarning } from '@vivarium/platform/internal'
import { readAhead, splitList } from '@vivarium/platform/internal/base'
import {
  clusterOptions,
  noControllerListener,
  withCluster,
  zooKeeperOptions,
} from '../../../kafka-tools/client-properties.ts'
import { metadataOf } from '../../../kafka-tools/cluster.ts'
import { readableValue } from '../../../kafka-tools/config-values.ts'
import { confirmLoss } from '../../../kafka-tools/confirm-loss.ts'
import { partitionsOf } from '../../../kafka-tools/offsets.ts'
import { unlessUnavailable } from '../../../kafka-tools/partial-lists.ts'
import { type CommonOption, mootOption, type Options, UsageError } from '../../../tool/options.ts'
import type { Output } from '../../../tool/output.ts'
import { ToolError, tool } from '../../../tool/tool.ts'
import { alterClients, type Changes, type ClientEntity, describeClients } from './client-entities.ts'
import { parseConfigList } from './config-list.ts'
import type { StoredEntity } from './configs-by-zookeeper.ts'
import { short } from './short-grammar.ts'

const spec = {
  name: 'kafka-configs',
  about:
    'Describe and alter the configuration of topics, brokers and groups, client quotas, and SCRAM credentials.',
  plainWords: { actions: ['describe', 'alter'] },
  options: {
    ...clusterOptions,
    describe: { about: 'Print the configuration.' },
    alter: { about: 'Change the configuration.' },
    'entity-type': {
      argument: '<topics|brokers|broker-loggers|groups|users|clients|ips>',
      isRepeatable: true,
      about: 'Type of entity to describe or alter.',
    },
    'entity-name': {
      argument: '<name>',
      isRepeatable: true,
      about: 'Name of the topic or group, or id of the broker.',
    },
    'entity-default': { about: 'The default entity, such as the cluster-wide broker defaults.' },
    user: { argument: '<name>', about: 'Short for --entity-type users --entity-name.' },
    'user-defaults': { about: 'Short for --entity-type users --entity-default.' },
    client: { argument: '<id>', about: 'Short for --entity-type clients --entity-name.' },
    'client-defaults': { about: 'Short for --entity-type clients --entity-default.' },
    ip: { argument: '<address>', about: 'Short for --entity-type ips --entity-name.' },
    'ip-defaults': { about: 'Short for --entity-type ips --entity-default.' },
    topic: { argument: '<name>', about: 'Short for --entity-type topics --entity-name.' },
    group: { argument: '<name>', about: 'Short for --entity-type groups --entity-name.' },
    broker: { argument: '<id>', about: 'Short for --entity-type brokers --entity-name.' },
    'broker-defaults': { about: 'Short for --entity-type brokers --entity-default.' },
    'broker-logger': { argument: '<id>', about: 'Short for --entity-type broker-loggers --entity-name.' },
    'add-config': {
      argument: '<k=v,k=[v,v]>',
      about: 'Configs to set. Put values that contain commas in brackets.',
    },
    'add-config-file': { argument: '<file>', about: 'A properties file with configs to set.' },
    'delete-config': { argument: '<k,k>', about: 'Configs to delete.' },
    all: { about: 'Also describe configs that have their default value.' },
    force: mootOption('this tool never asks for confirmation'),
    zookeeper: {
      argument: '<host:port,…>',
      about: 'Connect to ZooKeeper instead, for SCRAM credentials and for brokers that are not running.',
    },
    ...zooKeeperOptions,
  },
  unsupported: {
    'bootstrap-controller': noControllerListener,
  },
  short,
  examples: [
    'kafka-configs.sh --bootstrap-server 127.0.0.1:9092 --describe --topic orders',
    'kafka-configs.sh --bootstrap-server 127.0.0.1:9092 --alter --topic orders --add-config retention.ms=3600000',
    "kafka-configs.sh --bootstrap-server 127.0.0.1:9092 --alter --user anna --add-config 'SCRAM-SHA-512=[password=secret]'",
  ],
} as const

type Name = keyof typeof spec.options | 'yes'
type Given = Options<Name | CommonOption>

/**
 * The entity to describe or alter. An empty name means the cluster-wide broker defaults; null means all
 * entities of this type.
 */
interface Entity {
  type: keyof typeof ownerTypes
  name: string | null
}

const ownerTypes = {
  topics: 'topic',
  brokers: 'broker',
  'broker-loggers': 'broker-logger',
  groups: 'group',
} as const

/** Apache's kafka-configs, for topics, brokers, their loggers, and groups. */
export const run = tool<keyof typeof spec.options>(
  spec,
  async (options: Given, io, out) => {
    const action = options.action(['describe', 'alter'])
    checkEntityOptions(options)
    if (options.has('zookeeper')) return throughZooKeeper(options, action, out)
    const clients = clientsOf(options)
    const topics = options.values('topic')
    const steps = topics.length > 1 ? topics.map(topic => options.replacing({ topic: [topic] })) : [options]
    const entities = clients === null ? steps.map(entityOf) : null
    const changes = action === 'alter' ? await changesOf(options, out) : null
    await withCluster(options, io, async cluster => {
      // Fails for a topic that does not exist, before any other topic is changed.
      if (topics.length > 1) await partitionsOf(cluster, topics)
      if (entities !== null) {
        if (changes === null) return describe(cluster, entities, options, out)
        if (io.isShortName) {
          const owners = entities.map(({ type, name }) => ({ type: ownerTypes[type], name: name! }))
          const needsAnswer = !options.has('yes')
          await confirmLoss(cluster, { owners, changes: valuesOf(changes) }, { needsAnswer }, io)
        }
        for (const entity of entities) await alter(cluster, entity, changes, out)
      } else if (changes === null) await describeClients(cluster, clients!, out)
      else await alterClients(cluster, clients!, changes, out)
    })
  },
  // Unlike Apache's tool, do not repeat the arguments: they may contain secrets.
  (message, io) => io.stderr.write(`Error while executing config command: ${message}\n`),
)

async function throughZooKeeper(options: Given, action: 'describe' | 'alter', out: Output): Promise<void> {
  if (options.has('bootstrap-server'))
    throw new UsageError('Only one of --bootstrap-server and --zookeeper can be given')
  const entity = storedEntityOf(options)
  const changes = action === 'alter' ? await changesOf(options, out) : null
  // These modules load the broker's code, which the other forms of this command do not need.
  const { ZooKeeperTopics } = await import('../kafka-topics/topics-by-zookeeper.ts')
  const { alterStored, describeStored } = await import('./configs-by-zookeeper.ts')
  const store = await ZooKeeperTopics.connect(
    options.required('zookeeper'),
    options.value('zk-tls-config-file'),
  )
  try {
    if (changes === null) await describeStored(store, entity, out)
    else await alterStored(store, entity, changes, out)
  } finally {
    await store.close()
  }
}

function storedEntityOf(options: Given): StoredEntity {
  const clients = clientsOf(options)
  if (clients?.length === 1 && clients[0]!.type === 'user') return { type: 'users', name: clients[0]!.name }
  const entity = clients === null ? entityOf(options) : null
  if (entity?.type !== 'brokers')
    throw new UsageError(
      'Invalid entity type, the entity type must be one of users, brokers with a --zookeeper argument. Use --bootstrap-server for the others',
    )
  return { type: 'brokers', name: entity.name === '' ? null : (entity.name ?? undefined) }
}

const clientTypes: Readonly<Record<string, ClientEntity['type']>> = {
  users: 'user',
  clients: 'client-id',
  ips: 'ip',
}

/** The values of `--entity-name`, with null for each `--entity-default`. They pair with the types in order. */
function entityNames(options: Given): (string | null)[] {
  const names = options.values('entity-name').values()
  return options.order
    .filter(option => option === 'entity-name' || option === 'entity-default')
    .map(option => (option === 'entity-name' ? names.next().value! : null))
}

/** Refuses options that name an entity, but would not take part in selecting one. */
function checkEntityOptions(options: Given): void {
  if (entityNames(options).length > options.values('entity-type').length)
    throw new UsageError('Each --entity-name and --entity-default needs its own --entity-type')
  const clients = clientsOf(options)
  if (clients === null) return
  const hasOther =
    options.among(['topic', 'group', 'broker', 'broker-defaults', 'broker-logger']).length > 0 ||
    options.values('entity-type').some(type => !Object.hasOwn(clientTypes, type))
  if (hasOther) throw new UsageError('Only users and clients can be described or altered together')
  if (new Set(clients.map(({ type }) => type)).size < clients.length)
    throw new UsageError('Each entity type can be given only once')
}

/** Users, client ids and addresses that the options name; null if they name something else. */
function clientsOf(options: Given): ClientEntity[] | null {
  const found: ClientEntity[] = []
  for (const option of ['user', 'client', 'ip'] as const) {
    const type = clientTypes[`${option}s`]!
    if (options.has(option)) found.push({ type, name: options.value(option) })
    if (options.has(`${option}-defaults`)) found.push({ type, name: null })
  }
  const types = options.values('entity-type')
  if (types.some(type => type in clientTypes)) {
    const names = entityNames(options)
    const missing = names.at(-1) === null ? null : undefined
    for (const [at, word] of types.entries()) {
      const type = Object.hasOwn(clientTypes, word) ? clientTypes[word] : undefined
      if (type === undefined)
        throw new UsageError('Only users and clients can be described or altered together')
      found.push({ type, name: at < names.length ? names[at] : missing })
    }
  }
  if (options.has('alter') && found.some(({ name }) => name === undefined))
    throw new UsageError(
      'An entity-name or default entity must be specified with --alter of users, clients or ips',
    )
  return found.length === 0 ? null : found
}

function entityOf(options: Given): Entity {
  const shortcuts: (Entity | null)[] = [
    options.has('topic') ? { type: 'topics', name: options.value('topic') } : null,
    options.has('group') ? { type: 'groups', name: options.value('group') } : null,
    options.has('broker') ? { type: 'brokers', name: options.value('broker') } : null,
    options.has('broker-defaults') ? { type: 'brokers', name: '' } : null,
    options.has('broker-logger') ? { type: 'broker-loggers', name: options.value('broker-logger') } : null,
  ]
  const given = shortcuts.filter(shortcut => shortcut !== null)
  if (options.has('entity-type')) given.push(entityByType(options))
  const [entity] = given
  if (entity === undefined) throw new UsageError('At least one entity type must be specified')
  if (given.length > 1) throw new UsageError('Only one entity can be described or altered at a time')
  if (isOfBrokers(entity.type) && entity.name && !/^\d{1,10}$/.test(entity.name))
    throw new UsageError(
      `The entity name for ${entity.type} must be a valid integer broker id, found: ${entity.name}`,
    )
  if (!isOfBrokers(entity.type) && entity.name === '')
    throw new UsageError(
      `There is no default entity for ${entity.type}: set the broker configuration instead`,
    )
  if (entity.type === 'broker-loggers' && !entity.name)
    throw new UsageError('The name of a broker must be given for broker-loggers')
  if (options.has('alter') && entity.name === null)
    throw new UsageError(
      'An entity-name or default entity must be specified with --alter of topics, brokers, broker-loggers and groups',
    )
  return entity
}

function entityByType(options: Given): Entity {
  const type = options.required('entity-type')
  if (!Object.hasOwn(ownerTypes, type)) {
    throw new UsageError(
      `Invalid entity type ${type}, the entity type must be one of topics, clients, users, brokers, ips, broker-loggers, groups`,
    )
  }
  if (options.has('entity-name') && options.has('entity-default'))
    throw new UsageError('Only one of --entity-name and --entity-default can be given')
  const name = options.has('entity-default') ? '' : options.value('entity-name')
  return { type: type as Entity['type'], name }
}

async function changesOf(options: Given, out: Output): Promise<Changes> {
  const file = options.value('add-config-file')
  if (file !== null && options.has('add-config'))
    throw new UsageError('Only one of --add-config and --add-config-file can be given')
  const added =
    file === null ? parseConfigList(options.value('add-config') ?? '') : await configFile(file, out)
  const deleted = splitList(options.value('delete-config'))
  if (added.size + deleted.length === 0)
    throw new UsageError(
      'At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter',
    )
  const both = deleted.find(key => added.has(key))
  if (both !== undefined) throw new UsageError(`${both} cannot be added and deleted at once`)
  return { added, deleted }
}

async function configFile(file: string, out: Output): Promise<Map<string, string>> {
  try {
    const properties = parseProperties(await readFile(file), file)
    for (const [key, property] of properties)
      if (property.isGarbled) out.notice(`WARNING: ${garbledWarning(key, property)}`)
    return new Map([...properties].map(([key, { value }]) => [key, value]))
  } catch (error) {
    throw new ToolError(`Cannot read ${file}: ${(error as Error).message}`)
  }
}

/** Several entities are all topics, each with a name. */
async function describe(
  cluster: Cluster,
  entities: readonly Entity[],
  options: Given,
  out: Output,
): Promise<void> {
  const entity = entities[0]!
  const names = (await Promise.all(entities.map(each => namesOf(cluster, each)))).flat()
  // The heading precedes an error, so each request is handed on as it is.
  const ask = async (name: string) => {
    const request = configsOf(cluster, { type: ownerTypes[entity.type], name })
    const [outcome] = await Promise.allSettled([request])
    return {
      request,
      isMissing: outcome.status === 'rejected' && outcome.reason instanceof MissingTopicError,
    }
  }
  for await (const [name, { request, isMissing }] of readAhead(names, ask)) {
    if (isMissing && entity.name === null) {
      out.notice(`Topic '${name}' has been deleted in the meantime.`)
      continue
    }
    const isAll = options.has('all') || entity.type === 'broker-loggers'
    out.text(`${headingOf(entity.type, name, isAll)} are:\n`)
    const isOneOfAllBrokers = entity.type === 'brokers' && entity.name === null && name !== ''
    const configs = (await (isOneOfAllBrokers ? unlessUnavailable(out, name, request) : request)) ?? []
    const shown = configs.filter(({ isOwn }) => isAll || isOwn).sort((a, b) => (a.name < b.name ? -1 : 1))
    if (!out.isForTerminal)
      for (const config of shown) out.result(dataOf(entity.type, name, config), lineOf(config))
    else if (shown.length > 0) out.text(out.table(['config', 'source', 'value'], shown.map(rowOf)))
    else out.notice('None. Add --all for the defaults.')
  }
}

function rowOf({ name, value, source, isSecret }: ConfigEntry): string[] {
  const origin = source
    .replace(/_CONFIG$/, '')
    .replaceAll('_', ' ')
    .toLowerCase()
  return [name, origin, isSecret ? '(secret)' : readableValue(name, value ?? '')]
}

async function namesOf(cluster: Cluster, { type, name }: Entity): Promise<string[]> {
  if (name !== null) return [name]
  if (type === 'groups') return new Admin(cluster).listConfigResources('group')
  const { topics, brokers } = await metadataOf(cluster, type === 'topics' ? null : [])
  if (type === 'topics') return topics.map(topic => topic.name!).sort()
  const ids = brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b)
  return [...ids.map(String), '']
}

function headingOf(type: Entity['type'], name: string, isAll: boolean): string {
  const kind = isAll ? 'All configs' : 'Dynamic configs'
  if (type === 'topics') return `${kind} for topic ${name}`
  if (type === 'groups') return `${kind} for group ${name}`
  if (type === 'broker-loggers') return `Dynamic configs for broker-logger ${name}`
  return name === '' ? 'Default configs for brokers in the cluster' : `${kind} for broker ${name}`
}

function dataOf(type: Entity['type'], entity: string, { name, value, source }: ConfigEntry) {
  return { type, entity, name, value, source }
}

function lineOf({ name, value, isSecret, synonyms }: ConfigEntry): string {
  const chain = synonyms.map(synonym => `${synonym.source}:${synonym.name}=${synonym.value}`)
  return `  ${name}=${value} sensitive=${isSecret} synonyms={${chain.join(', ')}}\n`
}

class MissingTopicError extends ToolError {}

async function configsOf(cluster: Cluster, owner: ConfigResource): Promise<ConfigEntry[]> {
  try {
    return await new Admin(cluster).describeConfigs(owner)
  } catch (error) {
    if (!(error instanceof ServerError) || error.code !== errorCode.UNKNOWN_TOPIC_OR_PARTITION) throw error
    throw new MissingTopicError(`Topic '${owner.name}' does not exist.`)
  }
}

function isOfBrokers(type: Entity['type']): boolean {
  return type === 'brokers' || type === 'broker-loggers'
}

function valuesOf({ added, deleted }: Changes): Record<string, string | null> {
  return Object.fromEntries([...added, ...deleted.map(key => [key, null] as const)])
}

async function alter(cluster: Cluster, entity: Entity, changes: Changes, out: Output): Promise<void> {
  const name = entity.name!
  const owner = { type: ownerTypes[entity.type], name }
  const present = await configsOf(cluster, owner)
  const unset = changes.deleted.filter(key => !present.some(config => config.name === key && config.isOwn))
  if (entity.type !== 'broker-loggers' && unset.length > 0)
    throw new UsageError(`Invalid config(s): ${unset.join(',')}`)
  await new Admin(cluster).alterConfigs(owner, valuesOf(changes))
  const what =
    name === ''
      ? 'default config for brokers in the cluster'
      : `config for ${entity.type.slice(0, -1)} ${name}`
  out.result({ updated: what }, `Completed updating ${what}.\n`)
}
