import {
  type Api,
  type ApiVersionsRequest,
  type ApiVersionsResponse,
  type Encodable,
  errorCode,
} from '@vivarium/kafka-protocol'
import type { ClusterFeatures, FeatureName } from '../metadata/cluster-features.ts'
import type { BrokerSettings } from '../settings.ts'

/** Versions that are advertised to clients only while a feature is enabled. */
export interface Extension {
  readonly feature: FeatureName
  /** Oldest and newest version that are advertised otherwise: those of Apache Kafka in ZooKeeper mode. */
  readonly otherwise: readonly [number, number]
}

/** A request that this broker supports. */
export interface Supported {
  readonly api: Api
  /** Oldest and newest supported version. */
  readonly versions: readonly [number, number]
  readonly extension?: Extension | undefined
  /** Whether ApiVersions lists it for a client with this software name; by default it does. */
  readonly isAnnounced?: (abilities: Capabilities, software?: string) => boolean
}

/** The parts of a broker that ApiVersions reports. */
export interface Capabilities {
  readonly handlers: readonly Supported[]
  readonly features: ClusterFeatures
  readonly settings: BrokerSettings
}

const namePattern = /^[a-zA-Z0-9][a-zA-Z0-9\-.]*$/

export function answerVersions(
  abilities: Capabilities,
  { clientSoftwareName, clientSoftwareVersion }: ApiVersionsRequest,
  apiVersion: number,
): Encodable<ApiVersionsResponse> {
  const isNamed = namePattern.test(clientSoftwareName) && namePattern.test(clientSoftwareVersion)
  if (apiVersion >= 3 && !isNamed) return { errorCode: errorCode.INVALID_REQUEST }
  const { features } = abilities
  const inForce = features.inForce()
  return {
    apiKeys: versionsToTell(abilities, clientSoftwareName),
    supportedFeatures: inForce.map(({ name, newest }) => ({
      name,
      minVersion: apiVersion >= 4 ? 0 : 1,
      maxVersion: newest,
    })),
    finalizedFeatures: inForce.map(({ name, level }) => ({
      name,
      minVersionLevel: level,
      maxVersionLevel: level,
    })),
    finalizedFeaturesEpoch: features.epoch,
  }
}

export function versionsToTell(abilities: Capabilities, software = ''): ApiVersionsResponse['apiKeys'] {
  const { handlers, features } = abilities
  return handlers
    .filter(({ isAnnounced }) => isAnnounced?.(abilities, software) ?? true)
    .map(({ api, versions, extension }) => {
      const isExtended = extension === undefined || features.level(extension.feature) > 0
      const [minVersion, maxVersion] = isExtended ? versions : extension.otherwise
      return { apiKey: api.key, minVersion, maxVersion }
    })
}
