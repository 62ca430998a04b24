import { registryOption } from '../../../kafka-tools/find-registry.ts'
import { type Options, type ShortSpec, UsageError } from '../../../tool/options.ts'

export const short: ShortSpec = {
  name: 'vivarium consume',
  plainWords: { subject: 'topic', hasManySubjects: true },
  options: {
    topic: { short: 't', isRepeatable: true },
    partition: { short: 'p' },
    group: { short: 'g' },
    format: { short: 'f' },
    last: { synonyms: ['tail'] },
    offset: {
      short: 'o',
      argument: '<start|end|number>',
      about: 'Where to start. An offset needs --partition; -5 means --last 5.',
    },
    num: {
      short: 'n',
      synonyms: ['first', 'count', 'limit'],
      argument: '<count>',
      about: 'Print this many records, and exit.',
    },
    'until-end': {
      short: 'e',
      synonyms: ['exit'],
      about: 'Exit at the end of the topic, instead of waiting for more records.',
    },
    filter: {
      synonyms: ['search', 'grep'],
      argument: '<search>',
      about: 'Print only the records that match: words, field=value, or an expression in CEL.',
    },
    decode: {
      synonyms: ['use-schema-registry'],
      about: 'Print records that have a schema as JSON. This is the default in a terminal.',
    },
    raw: { about: 'Never decode records.' },
    ...registryOption,
  },
  everydayOptions: ['bootstrap-server', 'from-beginning', 'since', 'consumer.config'],
  examples: [
    'vivarium consume orders --from-beginning',
    'vivarium consume orders -n 2                  # the first two records',
    "vivarium consume orders --last 10 --format '%o %k: %s\\n'",
    'vivarium consume orders --since 2h --until-end --json',
    "vivarium consume orders --filter 'offset > 100 && key == null' --until-end",
    'vivarium consume orders --last 1 --decode     # Avro or Protobuf as JSON',
  ],
  notes:
    'By default, only new records are printed. With -n or --until-end, the default is to start at the oldest record.',
  translate(given) {
    given.refuseWith('raw', ['decode'])
    given.refuseWith('num', ['max-messages'])
    const count = given.integer('num', { min: 0 })
    const isBounded = count !== null || given.has('until-end')
    const hasStart = given.among(['offset', 'since', 'last']).length > 0
    // As in Apache's tool, `--key` is an abbreviation of this option.
    const key = given.value('key-deserializer')
    if (key !== null && !/deserializer$/i.test(key.trim()))
      throw new UsageError(
        `--key does not select records: it is short for --key-deserializer, which takes a class such as LongDeserializer. To find the key ${key}, use --filter key=${key}`,
      )
    return withStart(given).replacing({
      ...(count !== null && { 'max-messages': [String(count)] }),
      ...(isBounded && !hasStart && { 'from-beginning': [''] }),
    })
  },
}

/** Translates the values of `--offset` that need no partition. */
function withStart(options: Options): Options {
  const offset = options.value('offset') ?? ''
  options.refuseWith('offset', ['from-beginning', 'last', 'since'])
  if (/^-\d+$/.test(offset)) return options.replacing({ offset: null, last: [offset.slice(1)] })
  const isStart = ['start', 'beginning', 'earliest'].includes(offset)
  if (!isStart && !['end', 'latest'].includes(offset)) return options
  if (options.has('partition')) return options.replacing({ offset: [isStart ? 'earliest' : 'latest'] })
  return options.replacing({ offset: null, 'from-beginning': isStart ? [''] : null })
}
