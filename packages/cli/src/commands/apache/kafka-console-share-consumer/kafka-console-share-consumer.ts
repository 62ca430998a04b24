import { JobQueue } from '@vivarium/kafka-client'
import type { CommandIo } from '../../../io.ts'
import {
  clientProperties,
  connectWith,
  layoutProperties,
  warnOfUnused,
} from '../../../kafka-tools/client-properties.ts'
import { type CommonOption, ignoredOption, type Options, UsageError } from '../../../tool/options.ts'
import { tool } from '../../../tool/tool.ts'
import { Printing } from '../kafka-console-consumer/printing.ts'
import {
  formatterProperties,
  jsonPrinter,
  type Printer,
  RecordPrinter,
} from '../kafka-console-consumer/record-printer.ts'

const spec = {
  name: 'kafka-console-share-consumer',
  about:
    'Consume a topic as a member of a share group. Printed records are accepted, unless you pass --reject or --release.',
  plainWords: { subject: 'topic' },
  endsWithReader: true,
  options: {
    'bootstrap-server': { argument: '<host:port,…>', about: 'Brokers to connect to.' },
    topic: { argument: '<name>', about: 'The topic to read.' },
    group: { argument: '<id>', about: 'The share group.', default: 'console-share-consumer' },
    reject: { about: 'Reject the records instead: they are not redelivered.' },
    release: { about: 'Release the records instead: they are redelivered.' },
    'reject-message-on-error': { about: 'Reject records that cannot be printed, instead of stopping.' },
    'max-messages': { argument: '<count>', about: 'Stop after this many records.' },
    'timeout-ms': { argument: '<ms>', about: 'Stop if no record arrives for this long.' },
    'formatter-property': {
      argument: '<key=value>',
      isRepeatable: true,
      about: 'What to print: print.delivery, print.key, print.timestamp, print.offset …',
    },
    property: {
      argument: '<key=value>',
      isRepeatable: true,
      about: 'Deprecated name of --formatter-property.',
    },
    'formatter-config': { argument: '<file>', about: 'Formatter properties in a file.' },
    'key-deserializer': { argument: '<class>', about: 'Key deserializer.' },
    'value-deserializer': { argument: '<class>', about: 'Value deserializer.' },
    'command-property': { argument: '<key=value>', isRepeatable: true, about: 'A consumer property.' },
    'consumer-property': {
      argument: '<key=value>',
      isRepeatable: true,
      about: 'Deprecated name of --command-property.',
    },
    'command-config': { argument: '<file>', about: 'Consumer properties file.' },
    'consumer-config': { argument: '<file>', about: 'Deprecated name of --command-config.' },
    'enable-systest-events': ignoredOption('this tool prints no events for Apache’s system tests'),
  },
  short: {
    name: 'vivarium take',
    everydayOptions: [
      'bootstrap-server',
      'command-config',
      'group',
      'reject',
      'release',
      'max-messages',
      'timeout-ms',
      'formatter-property',
    ],
    examples: [
      'vivarium take uploads',
      'vivarium take uploads --group thumbnails --max-messages 1',
      'vivarium take uploads --release',
    ],
  },
  examples: [
    'kafka-console-share-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic uploads',
    'kafka-console-share-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic uploads --group thumbnails --max-messages 1',
    'kafka-console-share-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic uploads --release --formatter-property print.delivery=true',
  ],
} as const

type Name = keyof typeof spec.options
type Given = Options<Name | CommonOption>

const consumerProperties = ['bootstrap.servers', 'client.id', 'group.id', 'request.timeout.ms']

/** Apache's kafka-console-share-consumer. */
export const run = tool<Name>(spec, async (options, io, out) => {
  out.printsEvents = true
  if (options.has('reject') && options.has('release'))
    throw new UsageError('At most one of --reject and --release may be specified.')
  const topic = options.required('topic')
  const bootstrapServers = options.required('bootstrap-server')
  const properties = await clientProperties(
    options.value('command-config') ?? options.value('consumer-config'),
    [...options.values('command-property'), ...options.values('consumer-property')],
  )
  warnOfUnused(properties, consumerProperties, io)
  const printer = await printerOf(options, io)
  await using cluster = await connectWith(properties, {
    bootstrapServers,
    clientId: 'console-share-consumer',
  })
  const queue = new JobQueue(cluster, { groupId: groupOf(options, properties), topics: [topic] })
  const printing = new Printing(
    {
      maxMessages: options.integer('max-messages', { min: -1 }) ?? -1,
      timeoutMs: options.integer('timeout-ms', { min: -1 }) ?? -1,
      skipsErrors: options.has('reject-message-on-error'),
      printer,
    },
    io,
  )
  void printing.ended.then(() => queue.close())
  const verdict = options.has('reject') ? 'reject' : options.has('release') ? 'release' : 'accept'
  try {
    for await (const job of queue) {
      if (printing.isOver) break
      const countBefore = printing.count
      await printing.print([job])
      // A record is acknowledged only after it has been written to the output.
      await printing.flush()
      if (printing.isOutputClosed) break
      if (printing.count > countBefore) job[verdict]()
      else job.reject()
    }
  } finally {
    await printing.finish()
  }
})

async function printerOf(options: Given, io: CommandIo): Promise<Printer> {
  const words = [...options.values('formatter-property'), ...options.values('property')]
  const formatting = await layoutProperties(options.value('formatter-config'), words)
  warnOfUnused(formatting, formatterProperties, io)
  if (options.has('json')) return jsonPrinter
  const [key, value] = [options.value('key-deserializer'), options.value('value-deserializer')]
  return new RecordPrinter(formatting, { key, value })
}

function groupOf(options: Given, properties: ReadonlyMap<string, string>): string {
  const groups = new Set([options.value('group'), properties.get('group.id')].filter(id => id != null))
  if (groups.size > 1)
    throw new UsageError(`--group and group.id name different groups: ${[...groups].join(', ')}`)
  return [...groups][0] ?? 'console-share-consumer'
}
