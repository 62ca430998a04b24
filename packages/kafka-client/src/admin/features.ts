import { apiVersions, updateFeatures } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { software } from '../cluster/connection.ts'
import { check } from '../common/errors.ts'

/** An extension that all brokers of a cluster must have before it is used, such as `transaction.version`. */
export interface Feature {
  name: string
  /** The level in use; 0 if it is off. */
  level: number
  /** Levels that the brokers know. */
  min: number
  max: number
  /** Grows whenever a feature of the cluster changes. */
  epoch: number
}

export async function describeFeatures(cluster: Cluster): Promise<Feature[]> {
  const {
    supportedFeatures,
    finalizedFeatures,
    finalizedFeaturesEpoch: epoch,
  } = await cluster.any(apiVersions, software)
  return supportedFeatures.map(({ name, minVersion: min, maxVersion: max }) => ({
    name,
    level: finalizedFeatures.find(feature => feature.name === name)?.maxVersionLevel ?? 0,
    min,
    max,
    epoch,
  }))
}

/** Kafka's numbers. */
const types = { upgrade: 1, safeDowngrade: 2 } as const

/**
 * Changes the level of a feature; level 0 disables it. ZooKeeper-based brokers choose the levels themselves
 * and reject this request. Lowering a level requires `isDowngrade`, and is rejected if data would be lost.
 */
export async function updateFeature(
  cluster: Cluster,
  name: string,
  level: number,
  { isDowngrade = false } = {},
): Promise<void> {
  const upgradeType = isDowngrade ? types.safeDowngrade : types.upgrade
  const answer = await cluster.controller(
    updateFeatures,
    { featureUpdates: [{ feature: name, maxVersionLevel: level, upgradeType }] },
    ({ errorCode: code }) => [code],
  )
  check(answer.errorCode, `feature ${name}`, answer.errorMessage)
  for (const { errorCode: code, errorMessage } of answer.results) check(code, `feature ${name}`, errorMessage)
}
