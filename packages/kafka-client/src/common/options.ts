import { nearest } from '@vivarium/platform'
import { KafkaError } from './errors.ts'

/** Lists every option of `T`. The type checker keeps the list complete. */
export type OptionNames<T> = Readonly<Record<keyof T, true>>

/** Our names for the options of Java's client, librdkafka and kafkajs, by their letters in lower case. */
const customary = new Map(
  Object.entries({
    bootstrapServers: 'brokers bootstrapbrokers metadatabrokerlist',
    tls: 'ssl secure usetls securityprotocol',
    connectTimeoutMs: 'connectiontimeout socketconnectionsetuptimeoutms',
    retryForMs: 'retry defaultapitimeoutms',
    logger: 'logcreator loglevel',
    isIdempotent: 'idempotent enableidempotence',
    compression: 'compressiontype compressioncodec',
    deliveryTimeoutMs: 'messagetimeoutms retries retry',
    lingerMs: 'queuebufferingmaxms',
    maxBufferedBytes: 'buffermemory queuebufferingmaxkbytes',
    maxRequestBytes: 'maxrequestsize messagemaxbytes',
    partitioner: 'createpartitioner partitionerclass',
    startAt: 'autooffsetreset frombeginning',
    commits: 'autocommit enableautocommit',
    commitIntervalMs: 'autocommitinterval autocommitintervalms',
    isReadCommitted: 'isolationlevel readcommitted readuncommitted',
    maxRecords: 'maxpollrecords',
    heartbeatMs: 'heartbeatinterval heartbeatintervalms',
    assignor: 'partitionassigners partitionassignmentstrategy',
    protocol: 'groupprotocol',
    rackId: 'clientrack',
    fetchMinBytes: 'minbytes',
    fetchMaxBytes: 'maxbytes',
    fetchMaxWaitMs: 'maxwaitms maxwaittimeinms fetchwaitmaxms',
    maxPartitionFetchBytes: 'maxbytesperpartition',
    concurrency: 'atonce partitionsconsumedconcurrently',
    orderBy: 'order ordering orderedby bykey',
    retries: 'tries retry',
    deadLetters: 'dlq deadlettertopic deadletterqueue',
    configs: 'settings config configentries',
    partitions: 'numpartitions',
  }).map(([name, others]) => [name, others.split(' ')]),
)

/** Returns a warning for each option that `subject` does not have, with the name that was probably meant. */
export function unknownOptions(subject: string, options: object, known: object): KafkaError[] {
  return Object.entries(options)
    .filter(([name, value]) => value !== undefined && !Object.hasOwn(known, name))
    .map(([name]) => {
      const meant = likelyName(name, Object.keys(known))
      const hint = meant === null ? '' : `; did you mean ${meant}?`
      return new KafkaError(`${subject} has no option ${name} and ignores it${hint}`)
    })
}

function likelyName(name: string, known: readonly string[]): string | null {
  const letters = lettersOf(name)
  const isMeant = (knownName: string) =>
    [letters, `${letters}ms`].includes(lettersOf(knownName)) || customary.get(knownName)?.includes(letters)
  return known.find(isMeant) ?? nearest(name, known)
}

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[^a-z]/g, '')
}

/** The protections that an option of this name and value would turn on in other clients. */
export function protectionsAskedBy(name: string, value: unknown): ('tls' | 'sasl')[] {
  if (!value || value === 'false') return []
  const letters = lettersOf(name)
  if (letters === 'securityprotocol') return protectionsOfProtocol(String(value))
  if (/^(use|enable)?(ssl|tls|tsl)|^(secure|ca|cert|rejectunauthorized)$/.test(letters)) return ['tls']
  return /^(sasl|sals)|^(user|username|password|auth|credentials|oauth\w*)$/.test(letters) ? ['sasl'] : []
}

/** The protections of a security protocol such as `SASL_SSL`. */
export function protectionsOfProtocol(protocol: string): ('tls' | 'sasl')[] {
  return [
    ...(/^(sasl_)?ssl$/i.test(protocol) ? ['tls' as const] : []),
    ...(/^sasl_/i.test(protocol) ? ['sasl' as const] : []),
  ]
}
