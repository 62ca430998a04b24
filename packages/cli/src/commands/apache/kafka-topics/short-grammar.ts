import { withoutUnits } from '../../../kafka-tools/config-values.ts'
import { yesOption } from '../../../kafka-tools/confirm-loss.ts'
import { takesRate } from '../../../tool/conventions.ts'
import { type ShortSpec, UsageError } from '../../../tool/options.ts'
import { listByDefault } from '../../../tool/short-name.ts'

export const shortActions = ['list', 'describe', 'create', 'alter', 'truncate', 'delete'] as const

export const short: ShortSpec = {
  name: 'vivarium topics',
  about: 'Create, list, describe, alter, truncate and delete topics.',
  runsBare: true,
  plainWords: { actions: shortActions, subject: 'topic', hasManySubjects: true, pairs: 'config' },
  verbs: {
    ls: 'list',
    count: 'list --wide',
    show: 'describe',
    info: 'describe',
    update: 'alter',
    set: 'alter',
    'alter-config': 'alter',
    purge: 'truncate',
    empty: 'truncate',
    clear: 'truncate',
    rm: 'delete',
    remove: 'delete',
  },
  options: {
    topic: { isRepeatable: true },
    alter: { about: 'Change the configuration, the partition count or the replication factor.' },
    partitions: { short: 'p' },
    'replication-factor': { short: 'r', synonyms: ['replicas'] },
    config: {
      short: 'c',
      synonyms: ['set', 'add-config'],
      about: 'A topic config, such as retention.ms=7d or retention.bytes=1GB.',
    },
    'delete-config': { synonyms: ['unset'], about: 'Reset a topic config to the broker default.' },
    internal: { about: 'Include the system topics in the list, and in a pattern of topics to change.' },
    truncate: { about: 'Delete all records, and keep the topic.' },
    wide: { synonyms: ['size'], about: 'List records and sizes, also outside a terminal.' },
    throttle: { ...takesRate, about: 'Limit the copying for a higher replication factor.' },
    ...yesOption,
  },
  everydayOptions: [
    'bootstrap-server',
    'command-config',
    'delete-config',
    'if-not-exists',
    'internal',
    'under-replicated-partitions',
    'dry-run',
  ],
  examples: [
    'vivarium topics list --wide                     # with record counts and sizes',
    'vivarium topics create orders payments -p 3 -r 2',
    'vivarium topics describe payments               # all configs: vivarium configs describe payments',
    'vivarium topics alter payments retention.ms=3d',
    'vivarium topics alter payments --delete-config retention.ms',
    'vivarium topics alter payments --partitions 6 --replication-factor 3',
    'vivarium topics truncate payments               # delete all its records',
    'vivarium topics delete payments',
  ],
  notes:
    'The size is that of one replica. Records are counted by offsets, so transaction markers and compacted records count, too.',
  translate(given) {
    if (given.has('alter') && given.has('delete'))
      throw new UsageError('--delete removes whole topics. To reset a config, use --delete-config')
    const options = listByDefault(given, shortActions, 'topic')
    return options.has('config')
      ? options.replacing({ config: options.values('config').map(withoutUnits) })
      : options
  },
}
