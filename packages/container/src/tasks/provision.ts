/**
 * Sets up the topics, users, ACLs and quotas that a release declares, and removes what it no longer declares.
 *
 * Invariants:
 * - Only items that the release has declared before are removed. An item is recorded before it is created,
 *   so an interrupted run forgets none.
 * - No topic is deleted, and no removal shortens retention, weakens durability or widens access.
 * - A mistake in one entry does not hold up the other entries. Above all, a removed user loses access.
 *   The exception is a denial: while one cannot be set, no permission is granted.
 */
import { readFileSync } from 'node:fs'
import { ToolError } from '@vivarium/cli/internal'
import { Admin, KafkaError } from '@vivarium/kafka-client'
import { decodeJson } from '@vivarium/platform'
import { withoutFinalLineBreak } from '../environment.ts'
import { untilRegistered } from './brokers.ts'
import {
  bindingsOf,
  type Declaration,
  type DeclaredTopic,
  type Item,
  itemsOf,
  parseDeclaration,
  titleOf,
} from './declaration.ts'
import { Remover } from './remover.ts'
import { brokerCountIn, type TaskContext } from './task.ts'

/** The past of a release. Without it, the task removes nothing. */
export interface History {
  readonly declaredBefore: readonly Item[]
  remember(items: readonly Item[]): Promise<void>
  untilBrokersAreUpdated(): Promise<void>
}

export async function provision(context: TaskContext, history?: History): Promise<void> {
  const declaration = readDeclaration(context)
  const items = itemsOf(declaration)
  const titles = new Set(items.map(titleOf))
  const retired = new Set(history?.declaredBefore.filter(item => !titles.has(titleOf(item))))
  if (declaration.topics.length + items.length + retired.size === 0)
    return context.report('Nothing is declared.')
  // The same change may turn on the authorizer, or alter the defaults that decide whether a removal is safe.
  if (declaration.acls.length > 0 || [...retired].some(({ kind }) => kind === 'acl' || kind === 'setting'))
    await history?.untilBrokersAreUpdated()
  // Wait for all brokers first, because a broker that is not registered yet would get none of the new
  // partitions.
  await untilRegistered(context, brokerCountIn(context, 'BROKER_COUNT'))
  await using cluster = await context.connect()
  const admin = new Admin(cluster)
  await history?.remember([...items, ...retired])
  const problems = await setUp(context, admin, declaration)
  const remover = new Remover(context, admin)
  const unremoved = await tryEach([...retired], 'entries could not be removed', titleOf, async item => {
    if (await remover.remove(item)) retired.delete(item)
  })
  await history?.remember([...items, ...retired])
  if (problems.length + unremoved.length > 0) throw new ToolError([...problems, ...unremoved].join('\n'))
}

/**
 * Reads the declaration from the file PROVISION_FILE, or else from the variable PROVISION. Long
 * declarations need the file, because Linux limits an environment variable to 128 KiB.
 */
function readDeclaration({ env }: TaskContext): Declaration {
  const file = env.PROVISION_FILE
  return parseDeclaration(file || 'PROVISION', () =>
    file ? decodeJson(readFileSync(file)) : (env.PROVISION ?? ''),
  )
}

/** Returns the lines that describe what the brokers have refused. */
async function setUp(context: TaskContext, admin: Admin, declaration: Declaration): Promise<string[]> {
  const { topics, users } = declaration
  const nameOf = ({ name }: { name: string }) => name
  const existing = new Set(await admin.listTopics({ listInternal: true }))
  // Topics come first, so that no new user can auto-create a topic with the default settings.
  const ofTopics = await tryEach(topics, 'topics could not be set up as declared', nameOf, topic =>
    existing.has(topic.name) ? updateTopic(context, admin, topic) : createTopic(context, admin, topic),
  )
  const quotas = itemsOf(declaration).filter(item => item.kind === 'quota')
  const ofQuotas = await tryEach(quotas, 'quotas could not be set', titleOf, async quota => {
    await admin.alterClientQuotas(quota.entity, { [quota.key]: quota.value })
    context.report(`Set ${titleOf(quota)}.`)
  })
  const ofAcls = await setUpAcls(context, admin, declaration.acls)
  const ofUsers = await tryEach(
    users,
    'users could not be set up',
    nameOf,
    async ({ name, passwordVariable }) => {
      const password = withoutFinalLineBreak(context.env[passwordVariable] ?? '')
      if (password === '') throw new ToolError("The password is empty. Fix: set it in the user's Secret")
      for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)
        await admin.alterUserScramCredentials(name, password, { mechanism })
      context.report(`Set the password of the user ${name}.`)
    },
  )
  return [...ofTopics, ...ofQuotas, ...ofAcls, ...ofUsers]
}

async function setUpAcls(context: TaskContext, admin: Admin, acls: Declaration['acls']): Promise<string[]> {
  const principalOf = ({ principal }: { principal: string }) => principal
  const create = async (declared: Declaration['acls'][number]) => {
    const bindings = bindingsOf(declared)
    await admin.createAcls(bindings)
    for (const acl of bindings) context.report(`Set ${titleOf({ kind: 'acl', acl })}.`)
  }
  // A denial must be in place before the permission that it restricts.
  const { deny = [], allow = [] } = Object.groupBy(acls, ({ permission }) => permission)
  const ofDenials = await tryEach(deny, 'denials could not be set', principalOf, create)
  if (ofDenials.length === 0) return tryEach(allow, 'ACLs could not be set', principalOf, create)
  return [...ofDenials, 'The ACLs that allow are not set, because they could grant what these entries deny.']
}

/** Runs an action for each entry. Returns a heading and a line for each refused entry, or no lines. */
async function tryEach<T>(
  entries: readonly T[],
  heading: string,
  nameOf: (entry: T) => string,
  action: (entry: T) => Promise<void>,
): Promise<string[]> {
  const problems: string[] = []
  for (const entry of entries) {
    try {
      await action(entry)
    } catch (error) {
      const isRefusal = error instanceof ToolError || (error instanceof KafkaError && !error.isRetriable)
      if (!isRefusal) throw error
      problems.push(`${nameOf(entry)}: ${error.message}`)
    }
  }
  return problems.length === 0 ? [] : [`${problems.length} of ${entries.length} ${heading}:`, ...problems]
}

async function createTopic(context: TaskContext, admin: Admin, topic: DeclaredTopic): Promise<void> {
  const { name, partitions = -1, replicationFactor = -1, config } = topic
  await admin.createTopics([{ name, partitions, replicationFactor, configs: config }])
  context.report(`Created the topic ${name}.`)
}

async function updateTopic(context: TaskContext, admin: Admin, topic: DeclaredTopic): Promise<void> {
  const { name, config } = topic
  const { partitions } = (await admin.describeTopics([name]))[0]!
  const wanted = topic.partitions ?? partitions.length
  if (wanted < partitions.length)
    throw new ToolError(
      `The topic ${name} has ${partitions.length} partitions, and partitions cannot be removed. Fix: declare at least ${partitions.length} instead of ${wanted}`,
    )
  if (wanted > partitions.length) await admin.createPartitions(name, wanted)
  if (Object.keys(config).length > 0) await admin.alterConfigs({ type: 'topic', name }, config)
  context.report(`The topic ${name} has ${wanted} partitions and its declared settings.`)
  // If the number of replicas differs from the declared replication factor, warn instead of failing. The
  // difference may be temporary, because a partition has additional replicas while it is being reassigned.
  const { length: replicas } = partitions[0]!.replicas
  if (topic.replicationFactor !== undefined && topic.replicationFactor !== replicas)
    context.report(
      `WARNING: The topic ${name} keeps ${replicas} replicas instead of ${topic.replicationFactor}. Fix: use kafka-reassign-partitions.sh`,
    )
}
