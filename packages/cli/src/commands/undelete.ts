import {
  type KeptTopic,
  listKept,
  obstacleToUndelete,
  purge,
  undelete,
} from '@vivarium/kafka-client/internal'
import { clusterOptions, withCluster } from '../kafka-tools/client-properties.ts'
import { tabTable } from '../kafka-tools/table.ts'
import { changeOptions, dryRunNotice, isDryRun } from '../tool/conventions.ts'
import { UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { formatTime } from '../tool/quantities.ts'
import { ToolError, tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium undelete',
  about: 'Bring back a deleted topic, with its records, configuration and committed offsets.',
  defaultCluster: 'local',
  misuseExitCode: 2,
  plainWords: { actions: ['list', 'purge'], subject: 'topic' },
  options: {
    ...clusterOptions,
    topic: { argument: '<topic>', about: 'The deleted topic.' },
    'topic-id': { argument: '<id>', about: 'The topic id, if several deleted topics have the same name.' },
    list: { about: 'List the deleted topics that are still kept.' },
    purge: { about: 'Permanently erase the deleted topics with this name now.' },
    partial: { about: 'Bring the topic back although no live broker has some of its partitions.' },
    ...changeOptions,
  },
  examples: [
    'vivarium undelete list',
    'vivarium undelete orders',
    'vivarium undelete purge orders --dry-run',
  ],
  notes: 'Brokers keep deleted topics for vivarium.deleted.topic.retention.ms, or until a disk fills.',
} as const

export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  if (options.has('list') && options.has('purge')) throw new UsageError('Pass either list or purge')
  const id = options.filled('topic-id')
  const name = options.has('list') || id !== null ? options.filled('topic') : options.required('topic')
  const isPlanOnly = isDryRun(options)
  const how = { isPartial: options.has('partial') }
  await withCluster(options, io, async cluster => {
    const found = (await listKept(cluster, name)).filter(({ topicId }) => id === null || topicId === id)
    if (options.has('list'))
      return tabTable(
        out,
        ['TOPIC', 'TOPIC-ID', 'DELETED', 'EXPIRES', 'SIZE', 'STATE'],
        found.map(topic => rowOf(topic, out)),
      )
    if (found.length === 0) throw new ToolError(`No deleted topic ${id ?? name} is kept. ${spec.notes}`)
    if (options.has('purge') && isPlanOnly) {
      for (const topic of found)
        out.result(
          { ...rowOf(topic, out).data, isDryRun: true },
          `Would purge topic ${topic.name} with id ${topic.topicId}: ${out.size(topic.sizeBytes)}.\n`,
        )
      return out.notice(dryRunNotice)
    }
    if (options.has('purge')) {
      for (const topic of found) {
        for (const broker of await purge(cluster, topic))
          io.stderr.write(
            cluster.brokers.has(broker)
              ? `Warning: broker ${broker} has a failed disk, and erases any replicas on that disk when it is repaired\n`
              : `Warning: broker ${broker} is down, and erases its replicas when it is back\n`,
          )
        out.result(rowOf(topic, out).data, `Purged topic ${topic.name} with id ${topic.topicId}.\n`)
      }
      return
    }
    if (found.length > 1)
      throw new ToolError(
        `${found.length} deleted topics are named ${name}. Fix: pass the --topic-id that vivarium undelete list shows`,
      )
    if (isPlanOnly) {
      const [kept] = found as [KeptTopic]
      const obstacle = await obstacleToUndelete(cluster, kept, how)
      if (obstacle !== null) throw new ToolError(`Cannot undelete topic ${kept.name}: ${obstacle}`)
      if ((await cluster.refresh([kept.name])).length > 0)
        out.notice('Would replace the topic of the same name, which never had a record.\n')
      out.result(
        { ...rowOf(kept, out).data, isDryRun: true },
        `Would bring back topic ${kept.name}; partitions: ${kept.partitions.length}, consumer groups: ${kept.groups.length}.\n`,
      )
      return out.notice(dryRunNotice)
    }
    const topic = await undelete(cluster, found[0]!, how)
    for (const notice of topic.notices) out.notice(`${notice}\n`)
    out.result(
      rowOf(topic, out).data,
      `Topic ${topic.name} is back; partitions: ${topic.partitions.length}, consumer groups: ${topic.groups.length}.\n`,
    )
  })
  return 0
})

function rowOf({ name, topicId, deletedMs, expiresMs, sizeBytes, partitions }: KeptTopic, out: Output) {
  const state = partitions.every(({ isr }) => isr.length > 0) ? 'complete' : 'incomplete'
  const times = [deletedMs, expiresMs].map(ms =>
    out.isForTerminal ? formatTime(ms) : new Date(ms).toISOString(),
  )
  return {
    data: { topic: name, topicId, deletedMs, expiresMs, sizeBytes, state },
    cells: [name, topicId, ...times, out.size(sizeBytes), state],
  }
}
