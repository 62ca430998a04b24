import type { CommandIo } from '../../../io.ts'
import {
  clientProperties,
  layoutProperties,
  milliseconds,
  warnOfUnused,
} from '../../../kafka-tools/client-properties.ts'
import { type ClientSecurity, clientSecurity } from '../../../kafka-tools/client-security.ts'
import { earliest, latest } from '../../../kafka-tools/offsets.ts'
import { takesTime } from '../../../tool/conventions.ts'
import { type CommonOption, ignoredOption, type Options, UsageError } from '../../../tool/options.ts'
import { commitPrinter } from './commit-printer.ts'
import { RecordDecoder } from './decoding.ts'
import { formatterProperties, jsonPrinter, type Printer, RecordPrinter } from './record-printer.ts'
import type { RecordSearch } from './record-search.ts'
import { RecordTemplate } from './record-template.ts'
import { short } from './short-grammar.ts'

export const spec = {
  name: 'kafka-console-consumer',
  about: 'Print the records of a topic.',
  plainWords: { subject: 'topic' },
  options: {
    'bootstrap-server': { argument: '<host:port,…>', about: 'Brokers to connect to.' },
    topic: { argument: '<name>', about: 'The topic to read.' },
    include: { argument: '<regex>', about: 'Topics to read, instead of --topic.' },
    whitelist: { argument: '<regex>', about: 'Deprecated name of --include.' },
    partition: { argument: '<number>', about: 'Read only this partition.' },
    offset: {
      argument: '<earliest|latest|number>',
      about: 'Where to start in --partition.',
      default: 'latest',
    },
    last: { argument: '<count>', about: 'Print only the newest records, and exit.' },
    since: { ...takesTime, about: 'Start at the first record at or after this time.' },
    format: {
      argument: '<template>',
      about: 'Output format: %t topic, %p partition, %o offset, %T time, %k key, %s value, %h headers.',
    },
    'from-beginning': { about: 'Start at the oldest record, unless the group has committed an offset.' },
    'max-messages': { argument: '<count>', about: 'Stop after this many records.' },
    'timeout-ms': { argument: '<ms>', about: 'Stop if no record arrives for this long.' },
    group: {
      argument: '<id>',
      about: 'Read as a member of this group, and commit the offsets of printed records.',
    },
    'isolation-level': {
      argument: '<read_committed|read_uncommitted>',
      about:
        'Whether to show records of open and aborted transactions. By default, only kafka-console-consumer.sh does.',
    },
    property: {
      argument: '<key=value>',
      isRepeatable: true,
      about: 'What to print: print.key, print.timestamp, print.offset, print.partition, print.headers …',
    },
    'formatter-config': { argument: '<file>', about: 'Formatter properties in a file.' },
    formatter: {
      argument: '<class>',
      about: 'DefaultMessageFormatter, or OffsetsMessageFormatter for __consumer_offsets.',
    },
    'key-deserializer': { argument: '<class>', about: 'Key deserializer.' },
    'value-deserializer': { argument: '<class>', about: 'Value deserializer.' },
    'consumer-property': {
      argument: '<key=value>',
      isRepeatable: true,
      about: 'A consumer property.',
    },
    'consumer.config': { argument: '<file>', about: 'Consumer properties file.' },
    'skip-message-on-error': { about: 'Skip records that cannot be printed.' },
    'enable-systest-events': ignoredOption('this tool prints no events for Apache’s system tests'),
  },
  short,
  examples: [
    'kafka-console-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic orders --from-beginning',
    'kafka-console-consumer.sh --bootstrap-server 127.0.0.1:9092 --topic orders --partition 0 --offset 100 --max-messages 10',
    "vivarium consume orders --last 10 --format '%o %k: %s\\n'",
  ],
} as const

export type Name = keyof typeof spec.options
type Given = Options<Name | CommonOption | 'raw' | 'until-end' | 'filter'>

export const consumerProperties = [
  'auto.offset.reset',
  'bootstrap.servers',
  'client.id',
  'enable.auto.commit',
  'group.id',
  'isolation.level',
  'request.timeout.ms',
]
const formatterClass = /(^|[.$])DefaultMessageFormatter$/
const commitFormatterClass = /(^|[.$])OffsetsMessageFormatter$/
/** Records of --last are held in memory. */
const maxLast = 100_000

/** The options of a run: the records to read, and how to print them. */
export interface Settings {
  servers: string
  topics: readonly string[]
  pattern: string | null
  partition: number | null
  /** An offset, or `earliest` or `latest`. */
  start: number
  /** Time of the first record to print, instead of `start`. */
  sinceMs: number | null
  /** Number of newest records to print, instead of all from `start` on. */
  last: number | null
  /** Whether to stop at the present end of the partitions. */
  untilEnd: boolean
  groupId: string | null
  commits: boolean
  isReadCommitted: boolean
  maxMessages: number
  timeoutMs: number
  clientId: string
  requestTimeoutMs: number
  security: ClientSecurity
  skipsErrors: boolean
  printer: Printer
  decoder: RecordDecoder | undefined
  search: RecordSearch | undefined
}

/** Reads and checks the options. Throws a UsageError. */
export async function settingsOf(options: Given, io: CommandIo): Promise<Settings> {
  const servers = options.required('bootstrap-server')
  const patterns = options.among(['topic', 'include', 'whitelist'])
  if (patterns.length !== 1)
    throw new UsageError(`Exactly one of --include/--topic is required. ${patterns.length} were given.`)
  const properties = await clientProperties(
    options.value('consumer.config'),
    options.values('consumer-property'),
  )
  warnOfUnused(properties, consumerProperties, io)
  const formatting = await layoutProperties(options.value('formatter-config'), options.values('property'))
  warnOfUnused(formatting, formatterProperties, io)
  const printer = printerOf(options, formatting)
  const isolation =
    options.value('isolation-level') ??
    properties.get('isolation.level') ??
    (io.isShortName ? 'read_committed' : 'read_uncommitted')
  if (isolation !== 'read_committed' && isolation !== 'read_uncommitted')
    throw new UsageError(`--isolation-level takes read_committed or read_uncommitted, not ${isolation}`)
  const groupId = groupOf(options, properties)
  if (groupId !== null && options.has('until-end'))
    throw new UsageError(
      'A member of a group cannot use --until-end. Fix: stop it with -n, or with --timeout-ms 10000',
    )
  if (groupId !== null && options.has('filter'))
    throw new UsageError(
      'A member of a group cannot use --filter, because the group would skip the other records',
    )
  const security = await clientSecurity(properties)
  const withoutDeserializer = (['key', 'value'] as const).filter(
    part => !options.has(`${part}-deserializer`) && !formatting.has(`${part}.deserializer`),
  )
  const mayDecode = io.isShortName && !options.has('raw') && printer !== commitPrinter
  return {
    servers,
    topics: [...new Set(options.values('topic'))],
    pattern: options.value('include') ?? options.value('whitelist'),
    ...startOf(options, properties),
    ...newestOf(options),
    untilEnd: options.has('until-end'),
    groupId,
    commits: properties.get('enable.auto.commit')?.trim().toLowerCase() !== 'false',
    isReadCommitted: isolation === 'read_committed',
    maxMessages: options.integer('max-messages', { min: -1 }) ?? -1,
    timeoutMs: options.integer('timeout-ms', { min: -1 }) ?? -1,
    clientId: properties.get('client.id') ?? 'console-consumer',
    requestTimeoutMs: milliseconds(properties, 'request.timeout.ms', 30_000),
    security,
    skipsErrors: options.has('skip-message-on-error'),
    printer,
    decoder: mayDecode ? new RecordDecoder(withoutDeserializer, options, security, io) : undefined,
    search: options.has('filter')
      ? await (await import('./record-search.ts')).RecordSearch.open(options, security)
      : undefined,
  }
}

function printerOf(options: Given, formatting: ReadonlyMap<string, string>): Settings['printer'] {
  const formatter = options.value('formatter') ?? 'DefaultMessageFormatter'
  // The class of this name in Kafka's newer package `tools` prints JSON.
  const printsCommits = commitFormatterClass.test(formatter) && !formatter.includes('.tools.')
  if (!printsCommits && !formatterClass.test(formatter))
    throw new UsageError(
      `--formatter ${formatter} is not supported: use the default formatter, or OffsetsMessageFormatter`,
    )
  if (options.has('json')) return jsonPrinter
  if (printsCommits) return commitPrinter
  const template = options.value('format')
  if (template !== null) return new RecordTemplate(template)
  const [key, value] = [options.value('key-deserializer'), options.value('value-deserializer')]
  return new RecordPrinter(formatting, { key, value })
}

function groupOf(options: Given, properties: ReadonlyMap<string, string>): string | null {
  const groups = new Set([options.value('group'), properties.get('group.id') ?? null].filter(Boolean))
  if (groups.size > 1)
    throw new UsageError(
      `The group ids provided in different places (directly using '--group', via '--consumer-property', or via '--consumer.config') do not match: ${[...groups].join(', ')}.`,
    )
  const [group] = groups
  if (group !== undefined && options.has('partition'))
    throw new UsageError('Options group and partition cannot be specified together.')
  return group ?? null
}

/** The partition to read, and the offset to start at (a number, `earliest` or `latest`). */
function startOf(options: Given, properties: ReadonlyMap<string, string>) {
  const partition = options.integer('partition', { min: 0 })
  const offset = options.value('offset')
  if (partition !== null && !options.has('topic'))
    throw new UsageError('The topic is required when partition is specified.')
  if (offset !== null && partition === null)
    throw new UsageError('The partition is required when offset is specified.')
  if (options.has('from-beginning') && offset !== null)
    throw new UsageError('Options from-beginning and offset cannot be specified together.')
  const reset = properties.get('auto.offset.reset')?.trim() ?? 'latest'
  if (reset !== 'latest' && reset !== 'earliest')
    throw new UsageError(`auto.offset.reset=${reset} is neither earliest nor latest`)
  if (options.has('from-beginning') && properties.get('auto.offset.reset') === 'latest')
    throw new UsageError("Can't simultaneously specify --from-beginning and 'auto.offset.reset=latest'")
  if (options.has('from-beginning') || offset?.toLowerCase() === 'earliest')
    return { partition, start: earliest }
  if (offset !== null && offset.toLowerCase() !== 'latest') {
    if (!/^\d{1,15}$/.test(offset))
      throw new UsageError(
        `The provided offset value '${offset}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long.`,
      )
    return { partition, start: Number(offset) }
  }
  return { partition, start: reset === 'earliest' && offset === null ? earliest : latest }
}

/** The options --last and --since, which Apache's tool does not have. */
function newestOf(options: Given): Pick<Settings, 'last' | 'sinceMs'> {
  const [own] = options.among(['last', 'since'])
  const [other] = options.among([
    'from-beginning',
    'offset',
    'group',
    ...(own === 'last' ? ['since' as const] : []),
  ])
  if (own !== undefined && other !== undefined)
    throw new UsageError(`Options ${own} and ${other} cannot be specified together.`)
  return {
    last: options.integer('last', { min: 1, max: maxLast }),
    sinceMs: options.number('since'),
  }
}
