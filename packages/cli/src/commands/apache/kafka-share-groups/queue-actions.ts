// The actions that `vivarium queues` has in addition to Apache's tool.
import {
  defaultDeadLetterTopic,
  failingJobs,
  type QueueEffect,
  skipJob,
  unknownJobs,
} from '@vivarium/jobs/internal'
import { Admin, type Cluster, type PartitionOffset, ServerError } from '@vivarium/kafka-client'
import { queueProgress } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { counted } from '@vivarium/platform/internal/base'
import { quoted } from '../../../installation.ts'
import { dryRunNotice, isDryRun } from '../../../tool/conventions.ts'
import { type Options, UsageError } from '../../../tool/options.ts'
import type { Output } from '../../../tool/output.ts'
import { ToolError } from '../../../tool/tool.ts'

export const jobActions = ['failing', 'move-job', 'drop-job'] as const

export const jobOptions = {
  failing: { about: 'List the jobs that keep failing.' },
  'move-job': { about: 'Move one job to a dead-letter topic. The workers can keep running.' },
  'drop-job': { about: 'Drop one job. The workers can keep running.' },
  job: { argument: '<topic-partition@offset>', about: 'The job to move or drop, such as uploads-0@7.' },
  'dead-letter-topic': {
    argument: '<topic>',
    about:
      'Where to move the job. Default: the group’s dead-letter topic, or else dlq.TOPIC, which is created.',
  },
} as const

/** By default, brokers deliver a job alone from this attempt on. */
const soloDelivery = 5

/** Checks the options of an action, and returns the function that performs it. */
export function jobAction(
  action: (typeof jobActions)[number],
  options: Options,
  out: Output,
): (cluster: Cluster) => Promise<void> {
  if (options.values('group').length !== 1) throw new UsageError(`${action} takes one group`)
  const id = options.required('group')
  options.refuseWith(action, ['all-groups', 'topic', 'all-topics'])
  if (action !== 'move-job') options.refuseWith(action, ['dead-letter-topic'])
  if (action === 'failing') return cluster => listFailing(cluster, id, options, out)
  const job = jobIn(options.required('job'))
  const isPreview = isDryRun(options)
  const named = options.filled('dead-letter-topic')
  return async cluster => {
    const deadLetterTopic =
      action === 'drop-job' ? null : (named ?? (await usualTopic(cluster, id, job.topic)))
    await skipJob(cluster, id, job, { deadLetterTopic, isPreview })
    const verbs = deadLetterTopic === null ? ['Dropped', 'Would drop'] : ['Moved', 'Would move']
    const target = deadLetterTopic === null ? '' : ` to ${deadLetterTopic}`
    out.result(
      { group: id, ...job, deadLetterTopic, isDryRun: isPreview },
      `${verbs[Number(isPreview)]} job ${job.offset} of ${partitionName(job)}${target}.\n`,
    )
    if (isPreview) out.notice(dryRunNotice)
    else if (deadLetterTopic !== null)
      out.notice(`To run it again: vivarium replay ${deadLetterTopic}${connectionWords(options)}`)
  }
}

function jobIn(text: string): PartitionOffset {
  const [, topic, partition, offset] = /^([\w.-]+)-(\d{1,9})@(\d{1,15})$/.exec(text) ?? []
  if (topic === undefined)
    throw new UsageError(`--job takes topic-partition@offset, such as uploads-0@7, not ${text}`)
  return { topic, partition: Number(partition), offset: Number(offset) }
}

async function usualTopic(cluster: Cluster, id: string, topic: string): Promise<string> {
  try {
    const key = 'errors.deadletterqueue.topic.name'
    const [configured] = await new Admin(cluster).describeConfigs({ type: 'group', name: id }, [key])
    return configured?.value || defaultDeadLetterTopic(topic)
  } catch (error) {
    // The permissions of a reset do not include DescribeConfigs.
    if (!(error instanceof ServerError && error.code === errorCode.GROUP_AUTHORIZATION_FAILED)) throw error
    return defaultDeadLetterTopic(topic)
  }
}

async function listFailing(cluster: Cluster, id: string, options: Options, out: Output): Promise<void> {
  const [group] = await new Admin(cluster).describeShareGroups([id])
  if (group.state === 'Dead') throw new ToolError(`Share group '${id}' does not exist.`)
  const positions = await queueProgress(cluster, id)
  const jobs = failingJobs(positions)
  const unknown = unknownJobs(cluster, positions)
  const connection = connectionWords(options)
  const rows = jobs.map(job => {
    const { topic, partition, offset, deliveries, state } = job
    out.result({ group: id, ...job }, '')
    const record = `vivarium consume ${topic} -p ${partition} -o ${offset} -n 1${connection}`
    return [`${partitionName(job)}@${offset}`, deliveries, state, record]
  })
  if (rows.length > 0) {
    out.text(out.table(['JOB', 'DELIVERIES', 'STATE', 'RECORD'], rows))
    // A job that crashes its worker also costs the jobs beside it a delivery, until the brokers deliver it alone.
    const isTied = jobs[1]?.deliveries === jobs[0]!.deliveries && jobs[0]!.deliveries < soloDelivery
    out.notice(
      isTied
        ? 'No job stands out yet. Some of these may only have run beside one that crashes its worker.'
        : `To move one aside: vivarium queues move-job ${quoted(id)} --job ${rows[0]![0]}${connection}`,
    )
  } else if (unknown === null) out.notice(`No job of ${id} keeps failing.`)
  if (unknown !== null) out.noteGap(`${unknown}.`)
}

/** Mentions the failing jobs of a group, because Apache's table shows only a start offset that stays behind. */
export async function noteFailingJobs(
  cluster: Cluster,
  id: string,
  options: Options,
): Promise<string | null> {
  const jobs = failingJobs(await queueProgress(cluster, id))
  if (jobs.length === 0) return null
  const worst = jobs[0]!
  return `${counted(jobs.length, 'job')} of ${id} failed, such as ${partitionName(worst)}@${worst.offset} with ${worst.deliveries} deliveries. See: vivarium queues failing ${quoted(id)}${connectionWords(options)}`
}

/** The typed options that choose the cluster, for a command that is suggested next. */
function connectionWords(options: Options): string {
  return ['cluster', 'bootstrap-server', 'command-config']
    .filter(name => options.order.includes(name))
    .map(name => ` --${name} ${quoted(options.required(name))}`)
    .join('')
}

export function resetInWords(effects: readonly QueueEffect[], isDone: boolean): string {
  const bound = effects.every(({ isExact }) => isExact) ? '' : 'up to '
  const sum = (field: 'dropped' | 'repeated') => effects.reduce((total, effect) => total + effect[field], 0)
  const dropped = `${bound}${counted(sum('dropped'), 'unfinished job')}`
  const repeated = `${bound}${counted(sum('repeated'), 'finished job')}`
  const reason = bound === '' ? '' : ' The brokers do not tell which jobs are finished.'
  return `This reset ${isDone ? `drops ${dropped}, and repeats` : `would drop ${dropped}, and repeat`} ${repeated}.${reason}`
}
