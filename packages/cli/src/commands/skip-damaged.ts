import { Cluster, KafkaError } from '@vivarium/kafka-client'
import { errorCode, errorName } from '@vivarium/kafka-protocol'
import { skipDamaged } from '@vivarium/kafka-protocol/internal'
import { clusterOptions, securityIn } from '../kafka-tools/client-properties.ts'
import { changeOptions, dryRunNotice, isDryRun } from '../tool/conventions.ts'
import { ToolError, tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium skip-damaged',
  about: 'Give up damaged records that have no intact copy, so that consumers can continue.',
  defaultCluster: 'local',
  misuseExitCode: 2,
  plainWords: { subject: 'topic' },
  options: {
    ...clusterOptions,
    topic: { argument: '<topic>', about: 'The topic.' },
    partition: { argument: '<number>', about: 'The partition.' },
    offsets: {
      argument: '<first-last>',
      about: 'The offset range from the alert. Intact records in the range are kept.',
    },
    ...changeOptions,
  },
  examples: [
    'vivarium skip-damaged orders --partition 0 --offsets 51-53 --dry-run',
    'vivarium skip-damaged orders --partition 0 --offsets 51-53',
  ],
} as const

/** The request timeout is long because the broker rewrites the whole segment before it responds. */
const timeoutMs = 600_000

export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const topic = options.required('topic')
  const partition = options.integer('partition', { min: 0 }) ?? Number(options.required('partition'))
  const [, offset = 1, last = 0] =
    /^(\d{1,15})-(\d{1,15})$/.exec(options.required('offsets'))?.map(Number) ?? []
  if (offset > last) throw new ToolError('--offsets must be the first and the last offset, such as 51-53')
  const isPlanOnly = isDryRun(options)
  const security = await securityIn(options.value('command-config'), io)
  try {
    await using cluster = new Cluster({
      bootstrapServers: options.required('bootstrap-server'),
      retryForMs: 5_000,
      ...security,
    })
    const replicas = (await cluster.topic(topic)).partitions[partition]?.replicas ?? []
    const brokers = replicas.filter(id => cluster.brokers.has(id))
    if (isPlanOnly && brokers.length > 0) {
      out.result(
        { topic, partition, firstOffset: offset, lastOffset: last, brokers, isDryRun: true },
        `Would ask brokers ${brokers.join(', ')} to give up the damaged records among offsets ${offset} to ${last} of ${topic}-${partition}: at most ${last - offset + 1} records.\n`,
      )
      out.notice(dryRunNotice)
      return 0
    }
    let total = 0
    for (const broker of brokers) {
      if (out.isForTerminal) out.notice(`Waiting for broker ${broker} to rewrite its segment …`)
      const request = { topic, partition, offset, nextOffset: last + 1 }
      const { errorCode: code, skippedCount } = await cluster.broker(broker, skipDamaged, request, {
        timeoutMs,
      })
      if (code !== errorCode.NONE) throw new ToolError(`Broker ${broker} returned ${errorName(code)}`)
      if (skippedCount > 0)
        out.result({ broker, skippedCount }, `Offsets skipped by broker ${broker}: ${skippedCount}\n`)
      total += skippedCount
    }
    if (total > 0) return 0
    throw new ToolError(
      `Nothing of ${topic}-${partition} was skipped. Fix: name a whole range that the alert or /health reports, and see the broker's log`,
    )
  } catch (error) {
    throw error instanceof KafkaError ? new ToolError(error.message) : error
  }
})
