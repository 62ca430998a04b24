// Creates the topics and users that a Helm release declares. The task can be repeated, and deletes nothing.
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, KafkaError } from '@vivarium/kafka-client'
import { z } from 'zod'
import { metadataOf } from '../../kafka-tools/cluster.ts'
import { ToolError } from '../../tool/tool-error.ts'
import { EnvironmentError, withoutFinalLineBreak } from '../environment.ts'
import { brokerCountIn, type TaskContext } from './task.ts'

const pollMs = 2_000

const topicSchema = z.strictObject({
  name: z.string(),
  partitions: z.int().min(1).optional(),
  replicationFactor: z.int().min(1).optional(),
  config: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]).transform(String)).default({}),
})

const schema = z.strictObject({
  topics: z.array(topicSchema).default([]),
  users: z.array(z.strictObject({ name: z.string(), passwordVariable: z.string() })).default([]),
  /** Whether to start a rebalance, which moves replicas to brokers that were just added. */
  rebalance: z.boolean().default(false),
})

export async function provision(context: TaskContext): Promise<void> {
  const { topics, users, rebalance } = readDeclaration(context)
  const logins = users.map(({ name, passwordVariable }) => {
    const password = withoutFinalLineBreak(context.env[passwordVariable] ?? '')
    if (password === '')
      throw new EnvironmentError(
        `The password of the user ${name} is empty. Fix: set it in the user's Secret`,
      )
    return { name, password }
  })
  await untilRegistered(context, brokerCountIn(context, 'BROKER_COUNT'))
  await using cluster = await context.connect()
  const admin = new Admin(cluster)
  for (const { name, password } of logins) {
    for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)
      await admin.alterUserScramCredentials(name, password, { mechanism })
    context.report(`Set the password of the user ${name}.`)
  }
  const existing = new Set(await admin.listTopics({ listInternal: true }))
  for (const topic of topics) {
    const { name, partitions = -1, replicationFactor = -1, config } = topic
    if (existing.has(name)) await updateTopic(context, admin, topic)
    else {
      await admin.createTopics([{ name, partitions, replicationFactor, configs: config }])
      context.report(`Created the topic ${name}.`)
    }
  }
  if (rebalance && (await context.runCommand(['rebalance', '--no-wait'])) !== 0)
    throw new ToolError(
      'The new brokers have no replicas yet. Fix: see the error above, and run vivarium rebalance',
    )
}

function readDeclaration({ env }: TaskContext): z.infer<typeof schema> {
  try {
    return schema.parse(JSON.parse(env.PROVISION ?? ''))
  } catch (error) {
    const problem = error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message
    throw new EnvironmentError(
      `PROVISION is invalid: ${problem}. Fix: write it as in {"topics": [{"name": "orders"}]}`,
    )
  }
}

/** Waits for all brokers, so that new partitions are spread over all of them. The Job's deadline bounds the wait. */
async function untilRegistered(context: TaskContext, count: number): Promise<void> {
  for (let reported = ''; ; await delay(pollMs)) {
    let reason: string
    try {
      await using cluster = await context.connect()
      const { brokers } = await metadataOf(cluster, [])
      if (brokers.length >= count) return
      reason = `${brokers.length} of ${count} are registered`
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof ToolError)) throw error
      reason = error.message
    }
    if (reason !== reported) context.report(`Waiting for the brokers: ${reason}`)
    reported = reason
  }
}

async function updateTopic(
  context: TaskContext,
  admin: Admin,
  topic: z.infer<typeof topicSchema>,
): Promise<void> {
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
  // A partition has additional replicas while it is being reassigned, so a difference is not an error.
  const { length: replicas } = partitions[0]!.replicas
  if (topic.replicationFactor !== undefined && topic.replicationFactor !== replicas)
    context.report(
      `WARNING: The topic ${name} keeps ${replicas} replicas instead of ${topic.replicationFactor}. Fix: use kafka-reassign-partitions.sh`,
    )
}
