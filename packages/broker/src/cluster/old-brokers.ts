import { apiVersions, leaderAndIsr } from '@vivarium/kafka-protocol'
import { ConfigError } from '@vivarium/platform'
import { onlyIfBug } from '@vivarium/platform/internal/base'
import type { Broker } from '../broker.ts'
import { isApaches, type Peer } from '../metadata/cluster-features.ts'
import { oldestRelease, ProtocolVersion } from '../metadata/protocol-version.ts'
import { findOldFormat } from './old-formats.ts'

const requestOptions = { timeoutMs: 5_000 }

/**
 * Checks the real versions of Apache's live brokers before this broker joins them. Their registrations cannot
 * tell, because a registration follows `inter.broker.protocol.version`. Rejects if a broker is older than Kafka
 * 2.8, which would stop working once this broker leads or controls. A broker that does not respond is no
 * obstacle, because its registration may have outlived it. A first start is also refused if Apache's brokers
 * store a message format from before Kafka 0.11.
 */
export async function refuseOldBrokers(broker: Broker): Promise<void> {
  const { settings, features } = broker
  const log = broker.log.named('kafka.server.KafkaServer')
  const setting = ProtocolVersion.of(settings)
  const peers = [...features.peers.values()].filter(isApaches)
  const tooOld: number[] = []
  const belowSetting: number[] = []
  const examine = async (peer: Peer) => {
    try {
      const version = await leaderAndIsrVersionOf(broker, peer)
      if (version < new ProtocolVersion(oldestRelease).maxVersionOf(leaderAndIsr)) tooOld.push(peer.id)
      else if (version < setting.maxVersionOf(leaderAndIsr)) belowSetting.push(peer.id)
    } catch (error) {
      log.warn(
        `Could not check that broker ${peer.id} runs Kafka ${oldestRelease} or later: ${(error as Error).message}`,
        onlyIfBug(error),
      )
    }
  }
  await Promise.all(peers.map(examine))
  if (tooOld.length > 0)
    throw new ConfigError({
      key: 'zookeeper.connect',
      value: settings.values['zookeeper.connect'],
      where: settings.given.get('zookeeper.connect')?.where ?? settings.file,
      problem: `holds a cluster in which a Kafka older than ${oldestRelease} runs on ${named(tooOld)}`,
      fix: `first upgrade all of Apache's brokers to Kafka ${oldestRelease} or later; see docs/guides/coming-from-apache.md`,
    })
  const oldFormat = await findOldFormat(broker, peers)
  if (oldFormat !== null) {
    const error = new ConfigError(oldFormat)
    // A broker that has run here before may hold the only replica that is in sync.
    if (broker.replicas.losses.isFirstStartOn(settings.logDirs)) throw error
    log.warn(error.message)
  }
  if (belowSetting.length > 0)
    log.warn(
      `inter.broker.protocol.version is ${setting.text}, but an older Kafka runs on ${named(belowSetting)}. ` +
        'That release may be unable to read what this broker stores. To keep the way back open, set it to that release',
    )
  if (peers.length > 0 && !setting.isAtLeast(oldestRelease))
    log.warn(
      `inter.broker.protocol.version=${setting.text} is treated as ${oldestRelease}. Raise it to ${oldestRelease} on Apache's brokers too`,
    )
}

/** The highest version of LeaderAndIsr that a broker supports. Kafka 2.8, 3.2 and 3.4 have each added one. */
async function leaderAndIsrVersionOf({ channels, settings }: Broker, { endpoints }: Peer): Promise<number> {
  const address = endpoints.find(({ listener }) => listener === settings.interBrokerListener)
  if (address === undefined) throw new Error(`it has no listener ${settings.interBrokerListener}`)
  const { apiKeys } = await channels.requestTo(address, apiVersions, 0, {}, requestOptions)
  const found = apiKeys.find(({ apiKey }) => apiKey === leaderAndIsr.key)
  if (found === undefined) throw new Error('it does not list LeaderAndIsr among its requests')
  return found.maxVersion
}

function named(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.toSorted((a, b) => a - b).join(', ')}`
}
