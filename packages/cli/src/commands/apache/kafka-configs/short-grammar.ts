import { withoutUnits } from '../../../kafka-tools/config-values.ts'
import { yesOption } from '../../../kafka-tools/confirm-loss.ts'
import { type Options, type ShortSpec, UsageError } from '../../../tool/options.ts'

export const short: ShortSpec = {
  name: 'vivarium configs',
  plainWords: {
    actions: ['describe', 'alter'],
    subject: 'topic',
    hasManySubjects: true,
    pairs: 'add-config',
  },
  verbs: { get: 'describe', show: 'describe', list: 'describe', set: 'alter', update: 'alter' },
  options: {
    topic: { isRepeatable: true },
    'add-config': { short: 'c', synonyms: ['set', 'config'], isRepeatable: true },
    'delete-config': { synonyms: ['unset'], about: 'Configs to reset to their defaults.' },
    ...yesOption,
  },
  everydayOptions: [
    'bootstrap-server',
    'command-config',
    'delete-config',
    'group',
    'broker',
    'broker-defaults',
    'user',
    'client',
    'all',
  ],
  examples: [
    'vivarium configs describe orders',
    'vivarium configs alter orders retention.ms=7d retention.bytes=1GB',
    'vivarium configs alter orders --delete-config retention.bytes',
    'vivarium configs describe broker-1',
  ],
  notes:
    'For a positional topic or broker, describe includes the defaults. With --topic or --broker, that needs --all.',
  translate: options => withOneConfigList(withEntity(options)),
}

function withEntity(options: Options): Options {
  if (!options.isPositional('topic')) return options
  const [, id] = /^broker-(\d+)$/.exec(options.values('topic').join()) ?? []
  const isBroker = id !== undefined && !options.has('broker')
  return options.replacing({ all: [''], ...(isBroker && { topic: null, broker: [id] }) })
}

function withOneConfigList(options: Options): Options {
  if (!options.has('add-config')) return options
  if (options.isPositional('add-config')) options.refuseWith('describe', ['add-config'])
  refuseWildcards(options)
  // A single config needs no brackets around its commas: `cleanup.policy=compact,delete`.
  const bracketed = (word: string) => word.replace(/^([^=]+)=([^=[,]+(?:,[^=[,]+)+)$/, '$1=[$2]')
  return options.replacing({
    'add-config': [withoutUnits(options.values('add-config').map(bracketed).join())],
  })
}

/** Unlike ACLs, quotas take every name literally, so a quota for `*` would limit nobody. */
function refuseWildcards(options: Options): void {
  const isOfClients = options.values('entity-type').some(type => type === 'users' || type === 'clients')
  const defaultFlags = {
    user: 'user-defaults',
    client: 'client-defaults',
    ...(isOfClients && { 'entity-name': 'entity-default' }),
  }
  for (const [option, flag] of Object.entries(defaultFlags))
    for (const name of options.values(option))
      if (name.endsWith('*'))
        throw new UsageError(
          `A quota for ${name} would limit nobody, because quotas have no wildcards. To limit everybody, use --${flag}`,
        )
}
