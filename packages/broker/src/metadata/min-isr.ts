/**
 * Decides the minimum of in-sync replicas of a topic that has none of its own.
 *
 * Unless an operator has set one for the brokers, it is derived from the number of replicas, and never stored. A stored
 * default would look like a choice, vanish when a tool replaces the topic's settings, and outlast a reassignment.
 *
 * Apache's brokers and those of 0.7 derive nothing. While one of them runs, no broker derives a minimum, and a new
 * topic gets a stored one instead.
 *
 * Invariant: the controller never assumes a higher minimum than a leader applies, or else a replica would count as
 * eligible although it lacks committed records (`controller/eligible-leaders.ts`). Both therefore go by the brokers that
 * the controller has announced. The controller stops deriving before it announces an older broker, and starts after it
 * has announced that the last one is gone.
 */
import { derivedMinIsr } from '@vivarium/kafka-protocol/internal'
import type { BrokerSettings } from '../settings.ts'
import { chosenMinIsr } from './internal-topics.ts'

export const minIsrKey = 'min.insync.replicas'

/** The parts of a broker that know the minimum. */
export interface MinIsrHost {
  readonly settings: BrokerSettings
  readonly features: { readonly derivesMinIsr: boolean }
}

/** `factor` is the number of replicas, without those that a reassignment is adding. */
export function defaultMinIsr({ settings, features }: MinIsrHost, topic: string, factor: number): number {
  if (!features.derivesMinIsr) return settings.values[minIsrKey]
  return chosenMinIsr(settings, topic) ?? derivedMinIsr(factor)
}

/** The number of in-sync replicas that a write with acks=all needs. */
export function minInSyncReplicas(
  broker: MinIsrHost & { readonly configs: { topicTexts(name: string): ReadonlyMap<string, string> } },
  topic: string,
  factor: number,
): number {
  const own = broker.configs.topicTexts(topic).get(minIsrKey)
  return own === undefined ? defaultMinIsr(broker, topic, factor) : Number(own)
}
