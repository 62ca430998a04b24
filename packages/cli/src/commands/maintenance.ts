import { Producer } from '@vivarium/kafka-client'
import { type Silence, topics } from '@vivarium/monitor'
import { maintenanceKey } from '@vivarium/monitor/silencing'
import { clusterOptions, securityIn } from '../kafka-tools/client-properties.ts'
import { connectTo } from '../kafka-tools/cluster.ts'
import { UsageError } from '../tool/options.ts'
import { ToolError, tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium maintenance',
  about: 'Start a maintenance window for a server or broker, which silences the alerts that follow from it.',
  words: '<process>',
  defaultCluster: 'local',
  misuseExitCode: 2,
  options: {
    ...clusterOptions,
    minutes: { argument: '<count>', about: 'Length of the maintenance window.', default: '30' },
    note: { argument: '<text>', about: 'Shown on the Alerts page.' },
    done: { about: 'End the maintenance window early.' },
  },
  examples: [
    'vivarium maintenance broker-1 --minutes 10 --note "new disk"',
    'vivarium maintenance server-2 --cluster production',
    'vivarium maintenance broker-1 --done',
  ],
  notes: 'Alerts about data that cannot be read or written are still sent.',
} as const

/** Writes a silence, which the monitor reads. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const [name, ...more] = options.words
  if (name === undefined || more.length > 0)
    throw new UsageError('Specify one server or broker, for example broker-1')
  const minutes = options.integer('minutes', { min: 1, max: 43_200 }) ?? 30
  const until = Date.now() + minutes * 60_000
  const silence: Silence = { until, note: options.value('note') ?? '' }
  const isDone = options.has('done')
  const bootstrapServers = options.required('bootstrap-server')
  const security = await securityIn(options.value('command-config'), io)
  await using cluster = await connectTo({ bootstrapServers, clientId: 'vivarium-maintenance', ...security })
  const isWatched = (await cluster.refresh([topics.silences])).length > 0
  if (!isWatched) throw new ToolError(`No monitor watches this cluster: it has no topic ${topics.silences}`)
  await using producer = new Producer(cluster, { deliveryTimeoutMs: 10_000 })
  const value = isDone ? null : JSON.stringify(silence)
  await producer.send([{ topic: topics.silences, key: maintenanceKey(name), value }])
  const end = new Date(until).toTimeString().slice(0, 5)
  const text = isDone
    ? `Alerts about ${name} are no longer silenced.`
    : `Alerts that ${name} is down are silenced until ${end}.`
  out.result({ name, until: isDone ? null : until }, `${text}\n`)
})
