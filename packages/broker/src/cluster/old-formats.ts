/**
 * Finds out whether Apache's brokers store a message format from before Kafka 0.11. They obey such a setting as
 * long as their `inter.broker.protocol.version` is below 3.0.
 *
 * Those formats have no leader epochs. This broker always writes the newest format, so after it has led a
 * partition, it fetches with an epoch that Apache's leader cannot look up, and never rejoins the ISR.
 */
import { describeConfigs } from '@vivarium/kafka-protocol'
import type { ConfigError } from '@vivarium/platform'
import { logIfBug } from '@vivarium/platform/internal/base'
import type { Broker } from '../broker.ts'
import type { Peer } from '../metadata/cluster-features.ts'
import { ProtocolVersion } from '../metadata/protocol-version.ts'

const protocolKey = 'inter.broker.protocol.version'
const formatKey = 'log.message.format.version'
const topicFormatKey = 'message.format.version'
const brokerResource = 4
const maxNamedTopics = 5

interface Versions {
  readonly protocol: string
  readonly format: string
  readonly where: string
}

const isOld = (format: string | undefined) => /^0\.(8|9|10)\b/.test(format?.trim() ?? '')

/** Describes the setting that puts an old format into effect at `peers`, or returns null. */
export async function findOldFormat(
  broker: Broker,
  peers: readonly Peer[],
): Promise<ConstructorParameters<typeof ConfigError>[0] | null> {
  const versions = await Promise.all(peers.map(peer => versionsOf(broker, peer)))
  const obeying = versions.filter(({ protocol }) => !new ProtocolVersion(protocol).isAtLeast('3.0-IV1'))
  if (obeying.length === 0) return null
  const problem =
    "makes Apache's brokers store a message format without leader epochs, so this broker could not rejoin the ISR of a partition that it has led"
  const old = obeying.find(({ format }) => isOld(format))
  if (old !== undefined)
    return {
      key: formatKey,
      value: old.format,
      where: old.where,
      problem,
      fix: `remove ${formatKey} from all brokers, and restart Apache's brokers one at a time; see docs/guides/coming-from-apache.md`,
    }
  const topics = broker.configs.topicsWhere(texts => isOld(texts.get(topicFormatKey))).sort()
  if (topics.length === 0) return null
  const more = topics.length > maxNamedTopics ? ` and ${topics.length - maxNamedTopics} more` : ''
  return {
    key: topicFormatKey,
    where: `${topics.length === 1 ? 'topic' : 'topics'} ${topics.slice(0, maxNamedTopics).join(', ')}${more}`,
    problem,
    fix: `run kafka-configs.sh --bootstrap-server HOST:PORT --alter --topic ${topics[0]} --delete-config ${topicFormatKey}${topics.length > 1 ? ', and the same for the other topics' : ''}`,
  }
}

/**
 * Asks a broker for its settings. If it does not tell them, this broker's own settings stand in, because a
 * migration keeps the configuration file.
 */
async function versionsOf({ channels, settings, log }: Broker, { id, endpoints }: Peer): Promise<Versions> {
  const own = {
    protocol: ProtocolVersion.of(settings).text,
    format: settings.values[formatKey]!,
    where: settings.given.get(formatKey)?.where ?? settings.file,
  }
  const address = endpoints.find(({ listener }) => listener === settings.interBrokerListener)
  if (address === undefined) return own
  const resources = [
    { resourceType: brokerResource, resourceName: String(id), configurationKeys: [protocolKey, formatKey] },
  ]
  const answer = await channels
    .requestTo(address, describeConfigs, 1, { resources }, { timeoutMs: 5_000 })
    .catch(error => logIfBug(log, error))
  const configs = answer?.results[0]?.configs ?? []
  const [protocol, format] = [protocolKey, formatKey].map(
    key => configs.find(({ name }) => name === key)?.value,
  )
  return protocol && format ? { protocol, format, where: `the configuration of broker ${id}` } : own
}
