// Finds the jobs of a share group that keep failing, and gets the group past one of them.
import { Admin, type Cluster, KafkaError, type PartitionOffset, ServerError } from '@vivarium/kafka-client'
import {
  failingDeliveries,
  type GroupPosition,
  hasApacheDefaults,
  queueProgress,
  type UnfinishedJob,
  unfinishedJobs,
} from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { partitionName, skipShareJob } from '@vivarium/kafka-protocol/internal'
import { counted } from '@vivarium/platform/internal/base'
import { missingTopic, Refusal } from './refusal.ts'

/** Returns the jobs that have failed and are unfinished, those with the most deliveries first. */
export function failingJobs(positions: readonly GroupPosition[]): UnfinishedJob[] {
  return positions
    .flatMap(position => [...unfinishedJobs(position, failingDeliveries)])
    .sort((a, b) => b.deliveries - a.deliveries)
}

/** Says why the single jobs of some partitions are unknown. Returns null if all are known. */
export function unknownJobs(cluster: Cluster, positions: readonly GroupPosition[]): string | null {
  const unknown = positions.filter(({ queue }) => queue?.jobs === null)
  if (unknown.length === 0) return null
  if (hasApacheDefaults(cluster))
    return 'Apache’s brokers tell only the start offset and the number of unfinished jobs, not which jobs fail or how often'
  return `The jobs of ${counted(unknown.length, 'partition')} are unknown, because the leader does not respond, or runs an earlier release`
}

/** The dead-letter topic that is created on demand for the jobs of a topic. */
export function defaultDeadLetterTopic(topic: string): string {
  return `dlq.${topic}`
}

/**
 * Finishes one job, while the group's workers run. The job is first copied to `deadLetterTopic`, or is dropped
 * if that is null. A preview makes the checks that need no change.
 */
export async function skipJob(
  cluster: Cluster,
  groupId: string,
  job: PartitionOffset,
  { deadLetterTopic, isPreview = false }: { deadLetterTopic: string | null; isPreview?: boolean },
): Promise<void> {
  const { topic, partition, offset } = job
  const name = `job ${offset} of ${partitionName(job)}`
  await demandUnfinished(cluster, groupId, job, name)
  if (deadLetterTopic !== null) await prepareDeadLetterTopic(cluster, deadLetterTopic, topic, isPreview)
  if (isPreview) return
  await cluster.retry(async () => {
    await cluster.refresh([topic])
    const leader = cluster.leaderOf(topic, partition)
    if (leader === null) throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, `Skipping ${name}`)
    const request = { groupId, topic, partition, offset, deadLetterTopic }
    const { errorCode: code, errorMessage } = await cluster.broker(leader, skipShareJob, request)
    if (code === errorCode.NONE) return
    if (code === errorCode.INVALID_RECORD_STATE || code === errorCode.INVALID_REQUEST)
      throw new Refusal('conflict', `Cannot move or drop ${name}. ${errorMessage}`)
    const detail =
      code === errorCode.GROUP_AUTHORIZATION_FAILED
        ? `This needs the ACL Read on the group ${groupId}.`
        : errorMessage
    const error = new ServerError(code, `Skipping ${name}`, detail)
    // The dead-letter topic may have stored a copy that it has not acknowledged, and each retry would add one.
    if (mayHaveWritten.has(code) && errorMessage !== null)
      throw new KafkaError(error.message, { cause: error })
    throw error
  })
}

const mayHaveWritten: ReadonlySet<number> = new Set([
  errorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  errorCode.REQUEST_TIMED_OUT,
])

/** Refuses a job that cannot be skipped, before a dead-letter topic is created for it. */
async function demandUnfinished(cluster: Cluster, groupId: string, job: PartitionOffset, name: string) {
  const [group] = await new Admin(cluster).describeShareGroups([groupId])
  if (group.state === 'Dead') throw new Refusal('missing', `Share group '${groupId}' does not exist`)
  if (hasApacheDefaults(cluster))
    throw new Refusal(
      'invalid',
      'Apache’s brokers cannot skip a single job. They give it up at share.delivery.count.limit, or when a worker rejects it',
    )
  const positions = await queueProgress(cluster, groupId)
  const position = positions.find(one => partitionName(one) === partitionName(job))
  if (position === undefined)
    throw new Refusal('missing', `Share group '${groupId}' has not read ${partitionName(job)}`)
  const { jobs } = position.queue
  if (jobs === null) throw new Refusal('conflict', unknownJobs(cluster, [position])!)
  const range = jobs.ranges.find(one => one.firstOffset <= job.offset && job.offset <= one.lastOffset)
  const refusal = (reason: string) => new Refusal('conflict', `Cannot move or drop ${name}. ${reason}`)
  if (job.offset >= jobs.end) throw refusal(`The partition ends before it, at offset ${jobs.end}.`)
  if (job.offset < jobs.logStart) throw refusal('It is no longer in the log.')
  if (range === undefined) throw refusal('It is finished already.')
  if (range.deliveries === 0) throw refusal('No member has received it yet.')
}

/** Only the default name is created, so that a mistyped name does not hide a job in a new topic. */
async function prepareDeadLetterTopic(cluster: Cluster, name: string, source: string, isPreview: boolean) {
  if ((await cluster.refresh([name])).length > 0) return
  if (name !== defaultDeadLetterTopic(source)) throw missingTopic(name)
  if (isPreview) return
  try {
    await new Admin(cluster).createTopics([{ name, partitions: 1, configs: { 'cleanup.policy': 'delete' } }])
  } catch (error) {
    if (!(error instanceof ServerError)) throw error
    if (error.code === errorCode.TOPIC_ALREADY_EXISTS) return
    const problem = `The dead-letter topic ${name} does not exist, and cannot be created (${error.message})`
    throw new Refusal('conflict', `${problem}. Fix: choose a topic that exists`)
  }
}
