import type { Clock } from '@vivarium/platform'
import { defaultMinIsr } from '../metadata/min-isr.ts'
import { ProtocolVersion } from '../metadata/protocol-version.ts'
import type { ZooKeeperSession } from '../metadata/zookeeper-session.ts'
import type { BrokerSettings } from '../settings.ts'
import type { ControllerSettings } from './controller-context.ts'

/** The parts of its broker from which a controller takes its settings. */
export interface SettingsSource {
  readonly settings: BrokerSettings
  readonly zookeeper: ZooKeeperSession
  readonly features: { readonly keepsDeletedTopics: boolean }
  readonly rebalancer?: { readonly retiredBrokers: readonly number[] }
  readonly clock: Clock
}

export function controllerSettingsOf(broker: SettingsSource): ControllerSettings {
  const { values, interBrokerListener } = broker.settings
  return {
    // These two can be changed while the brokers run.
    get uncleanLeaderElection() {
      return values['unclean.leader.election.enable']
    },
    defaultMinIsr: (topic, factor, derivesMinIsr) =>
      defaultMinIsr({ settings: broker.settings, features: { derivesMinIsr } }, topic, factor),
    deleteTopicEnable: values['delete.topic.enable'],
    protocol: ProtocolVersion.of(broker.settings),
    keeping: () => ({
      nowMs: broker.clock.wallMs(),
      retentionMs: values['vivarium.deleted.topic.retention.ms'],
      isSupported: broker.features.keepsDeletedTopics,
      chrootBytes: broker.zookeeper.chrootBytes,
    }),
    retiredBrokers: () => broker.rebalancer?.retiredBrokers ?? [],
    hasRemoteStorage: values['remote.log.storage.system.enable'],
    imbalancePercentage: values['leader.imbalance.per.broker.percentage'],
    interBrokerListener,
  }
}
