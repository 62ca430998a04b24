// Creates the topics and users that a Helm release declares. The task can be repeated, and deletes nothing.
import { readFileSync } from 'node:fs'
import { Admin, KafkaError } from '@vivarium/kafka-client'
import { z } from 'zod'
import { ToolError } from '../../tool/tool-error.ts'
import { EnvironmentError, withoutFinalLineBreak } from '../environment.ts'
import { untilRegistered } from './brokers.ts'
import { brokerCountIn, type TaskContext } from './task.ts'

const topicSchema = z.strictObject({
  name: z.string(),
  partitions: z.int().min(1).optional(),
  replicationFactor: z.int().min(1).optional(),
  config: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]).transform(String)).default({}),
})

const schema = z.strictObject({
  topics: z.array(topicSchema).default([]),
  users: z.array(z.strictObject({ name: z.string(), passwordVariable: z.string() })).default([]),
})

export async function provision(context: TaskContext): Promise<void> {
  const { topics, users } = readDeclaration(context)
  const logins = users.map(({ name, passwordVariable }) => {
    const password = withoutFinalLineBreak(context.env[passwordVariable] ?? '')
    if (password === '')
      throw new EnvironmentError(
        `The password of the user ${name} is empty. Fix: set it in the user's Secret`,
      )
    return { name, password }
  })
  // Wait for all brokers first, because a broker that is not registered yet would get none of the new
  // partitions.
  await untilRegistered(context, brokerCountIn(context, 'BROKER_COUNT'))
  await using cluster = await context.connect()
  const admin = new Admin(cluster)
  for (const { name, password } of logins) {
    for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)
      await admin.alterUserScramCredentials(name, password, { mechanism })
    context.report(`Set the password of the user ${name}.`)
  }
  const existing = new Set(await admin.listTopics({ listInternal: true }))
  // Collect the errors and continue, so that a mistake in one topic's declaration does not prevent the
  // creation of the other topics.
  const problems: string[] = []
  for (const topic of topics) {
    try {
      if (existing.has(topic.name)) await updateTopic(context, admin, topic)
      else await createTopic(context, admin, topic)
    } catch (error) {
      const isRefusal = error instanceof ToolError || (error instanceof KafkaError && !error.isRetriable)
      if (!isRefusal) throw error
      problems.push(`${topic.name}: ${error.message}`)
    }
  }
  if (problems.length > 0)
    throw new ToolError(
      `${problems.length} of ${topics.length} topics could not be set up as declared:\n${problems.join('\n')}`,
    )
}

/**
 * Reads the declared topics and users from the file PROVISION_FILE, or else from the variable PROVISION. Long
 * declarations need the file, because Linux limits an environment variable to 128 KiB.
 */
function readDeclaration({ env }: TaskContext): z.infer<typeof schema> {
  const file = env.PROVISION_FILE
  try {
    return schema.parse(JSON.parse(file ? readFileSync(file, 'utf8') : (env.PROVISION ?? '')))
  } catch (error) {
    const problem = error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message
    throw new EnvironmentError(
      `${file || 'PROVISION'} is invalid: ${problem}. Fix: write it as in {"topics": [{"name": "orders"}]}`,
    )
  }
}

async function createTopic(
  context: TaskContext,
  admin: Admin,
  topic: z.infer<typeof topicSchema>,
): Promise<void> {
  const { name, partitions = -1, replicationFactor = -1, config } = topic
  await admin.createTopics([{ name, partitions, replicationFactor, configs: config }])
  context.report(`Created the topic ${name}.`)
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
  // If the number of replicas differs from the declared replication factor, warn instead of failing. The
  // difference may be temporary, because a partition has additional replicas while it is being reassigned.
  const { length: replicas } = partitions[0]!.replicas
  if (topic.replicationFactor !== undefined && topic.replicationFactor !== replicas)
    context.report(
      `WARNING: The topic ${name} keeps ${replicas} replicas instead of ${topic.replicationFactor}. Fix: use kafka-reassign-partitions.sh`,
    )
}
