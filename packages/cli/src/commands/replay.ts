import {
  Records,
  RequestError,
  replayRequest,
  type SkipReason,
  skipReasons,
  Transfer,
  Transfers,
  type TransferView,
} from '@vivarium/dashboard/internal/records'
import { type Cluster, KafkaError, type PartitionOffset, type TopicInfo } from '@vivarium/kafka-client'
import { offsetsOf, partitionsOf } from '@vivarium/kafka-client/internal'
import { counted, splitList } from '@vivarium/platform/internal/base'
import { Schemas } from '@vivarium/registry/internal/codecs'
import { clusterOptions, securityIn, withCluster } from '../kafka-tools/client-properties.ts'
import { findRegistry, registryOption } from '../kafka-tools/find-registry.ts'
import { topicNames } from '../kafka-tools/topics-by-broker.ts'
import { changeOptions, dryRunNotice, isDryRun, takesTime } from '../tool/conventions.ts'
import { type Options, UsageError } from '../tool/options.ts'
import { Progress } from '../tool/progress.ts'
import { suggestion } from '../tool/suggestion.ts'
import { type Given, ToolError, tool } from '../tool/tool.ts'
import { untilSignal } from '../until-signal.ts'

const spec = {
  name: 'vivarium replay',
  about: 'Send dead letters back to the topics and partitions in which they failed.',
  defaultCluster: 'local',
  misuseExitCode: 2,
  plainWords: { subject: 'topic' },
  options: {
    ...clusterOptions,
    topic: { argument: '<topic>', about: 'The dead-letter topic.' },
    to: { argument: '<topic>', about: 'Send the records to this topic instead.' },
    filter: { argument: '<search>', about: 'Only the dead letters that match, as in vivarium consume.' },
    since: { ...takesTime, about: 'Only the records that have failed from this time on.' },
    all: { about: 'Also send the dead letters that an earlier replay has sent.' },
    from: {
      argument: '<partition:offset,…>',
      about: 'Skip the dead letters before these offsets.',
    },
    'keep-errors': { about: 'Keep the headers that say why a record has failed.' },
    ...registryOption,
    ...changeOptions,
  },
  examples: [
    'vivarium replay failed-orders --dry-run',
    "vivarium replay failed-orders --since 2h --filter 'customer.id=7'",
    'vivarium replay failed-orders --to orders --from 0:1',
  ],
  notes:
    'Every group that reads the target topic gets the records again. The dead letters stay.\nA replay leaves out those that were sent before. It notes them in the group vivarium-replay:TOPIC, on which it needs the ACL Read.\n--since compares timestamps. In dead letters of Kafka Connect, Kafka Streams and Vivarium before 0.7, that is the original record’s.\nRecords of aborted and open transactions are skipped.',
} as const

export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const requester = { user: null, topic: options.required('topic'), masks: [], isOpen: () => true }
  const request = requestOf(options)
  const isPreview = isDryRun(options)
  const { tls } = await securityIn(options.value('command-config'), io)
  const registry = options.has('filter') ? await findRegistry(options as Options, tls) : null
  const transfer = new Transfer('replay', warning => out.notice(warning))
  const { view } = transfer
  using stop = untilSignal()
  stop.signal.addEventListener('abort', () => transfer.cancel())
  await withCluster(options, io, async cluster => {
    if (request.to !== undefined) await findTopic(cluster, request.to)
    await checkOffsets(cluster, await findTopic(cluster, requester.topic), request.resumeAt)
    const transfers = new Transfers(new Records(cluster, registry && new Schemas(registry)))
    try {
      await new Progress(io).during(
        'the replay',
        transfers.replayNow(requester, request, transfer, isPreview),
      )
    } catch (error) {
      if (!(error instanceof RequestError || error instanceof KafkaError || stop.isOver)) throw error
      const problem = stop.isOver ? 'The replay was interrupted' : (error as Error).message
      if (view.written === 0 || isPreview) throw new ToolError(problem)
      throw new ToolError(
        `${problem}\nIt has sent at least ${recordsIn(view)}. To go on, repeat the command with --from ${nextOffsets(view)}`,
      )
    }
  })
  const { written, targets, skipped, notices } = view
  out.result(
    { written, targets, skipped, next: nextOffsets(view), isDryRun: isPreview },
    `${isPreview ? 'Would send' : 'Sent'} ${recordsIn(view)}.\n`,
  )
  for (const [reason, count] of Object.entries(skipped))
    out.notice(`Skipped ${counted(count!, 'record')} ${skipReasons[reason as SkipReason]}.`)
  if (skipped.replayed !== undefined) out.notice('To send those again, add --all.')
  for (const notice of notices) if (!transfer.warnings.includes(notice)) out.notice(notice)
  if (isPreview) out.notice(dryRunNotice)
  // The offsets also skip the dead letters that a filter has left out.
  else if (transfer.warnings.length > 0 && written > 0 && options.among(['filter', 'since']).length === 0)
    out.notice(`To replay only later dead letters next time, add --from ${nextOffsets(view)}`)
})

function requestOf(options: Given<typeof spec>) {
  const resumeAt = splitList(options.value('from')).map(pair => {
    const [, partition, offset] = /^(\d{1,9}):(\d{1,15})$/.exec(pair) ?? []
    if (partition === undefined) throw new UsageError(`--from takes pairs such as 0:17,2:5, not ${pair}`)
    return { partition: Number(partition), offset: Number(offset) }
  })
  const { data, error } = replayRequest.safeParse({
    to: options.filled('to') ?? undefined,
    where: {
      from: 'oldest',
      search: options.value('filter') ?? '',
      start: options.number('since') ?? undefined,
    },
    resumeAt,
    withReplayed: options.has('all'),
    withoutErrors: !options.has('keep-errors'),
  })
  if (data === undefined) throw new UsageError(`--filter or --since is invalid: ${error.issues[0]!.message}`)
  return data
}

async function findTopic(cluster: Cluster, name: string): Promise<TopicInfo> {
  const [topic] = await cluster.refresh([name])
  if (topic !== undefined) return topic
  throw new ToolError(`Topic '${name}' does not exist${suggestion(name, await topicNames(cluster))}`)
}

/** Refuses offsets that no replay of this topic has printed, because they would skip or repeat dead letters. */
async function checkOffsets(
  cluster: Cluster,
  topic: TopicInfo,
  given: readonly Pick<PartitionOffset, 'partition' | 'offset'>[],
): Promise<void> {
  if (given.length === 0) return
  const ends = await offsetsOf(cluster, partitionsOf([topic]), 'latest')
  for (const { partition, offset } of given) {
    const end = ends.find(entry => entry.partition === partition)?.offset
    if (end !== undefined && offset <= end) continue
    const problem = end === undefined ? `has no partition ${partition}` : `ends at ${partition}:${end}`
    throw new ToolError(
      `--from has ${partition}:${offset}, but ${topic.name} ${problem}. Fix: use the offsets that the last replay of this topic has printed`,
    )
  }
}

function recordsIn({ written, targets }: TransferView): string {
  return `${counted(written, 'record')}${targets.length === 0 ? '' : ` to ${targets.join(', ')}`}`
}

function nextOffsets({ resume }: TransferView): string {
  return (resume?.resumeAt ?? []).map(({ partition, offset }) => `${partition}:${offset}`).join()
}
