import { describeConfigs, errorCode } from '@vivarium/kafka-protocol'
import { type ConfigKey, config } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import { defaultMinIsr } from '../metadata/min-isr.ts'
import { topicKeys, topicSetting } from '../metadata/topic-configs.ts'
import type { Refusal } from '../metadata/topic-creation.ts'
import { topicNameProblem } from '../metadata/topic-names.ts'
import { handler } from '../requests/handler.ts'
import { describeAll } from '../requests/long-lists.ts'
import { eachResource, type Permission } from '../requests/permissions.ts'
import { withFewRepeats } from '../requests/repeated-items.ts'
import {
  brokerSynonyms,
  type ConfigInForce,
  type ConfigSynonym,
  configSource,
  configText,
} from '../settings/config-values.ts'
import { groupKeys } from '../settings/group-settings.ts'
import { brokerKeys } from '../settings/keys.ts'
import { keyOfAllListeners } from '../settings/listener-keys.ts'
import { declarationOf, isLive } from '../settings/live-settings.ts'
import { isResolvedSecret } from '../settings/references.ts'
import { groupResource, otherBroker, resourceType, unsupported } from './support/config-resources.ts'

export const permission: Permission = { listed: eachResource('DescribeConfigs', 'results') }

/** Every group has a configuration, even one that does not exist. */
const maxResources = 100_000
const tooMany: Refusal = {
  code: errorCode.INVALID_REQUEST,
  message: `One request can describe at most ${maxResources} resources.`,
}

/** Kafka's ConfigType codes. */
const configType: Record<ConfigKey<unknown>['type'], number> = {
  boolean: 1,
  string: 2,
  int: 3,
  long: 5,
  double: 6,
  list: 7,
  password: 9,
}

/**
 * Returns the configuration of topics, groups and this broker, and where each value comes from (KIP-133).
 *
 *  v0   only tells whether a value is the default
 *  v1   names the source, and lists the values that would apply without it (synonyms, KIP-226)
 *  v3   adds type and documentation (KIP-569)
 */
export default handler(describeConfigs, [0, 4], async (request, { apiVersion }, broker) => {
  const resources = withFewRepeats(
    request.resources,
    resource => `${resource.resourceType} ${resource.resourceName}`,
  )
  if (resources.some(({ resourceType: type }) => type !== resourceType.topic)) await broker.configs.catchUp()
  // A topic's configuration is loaded together with its replicas, so it is missing on brokers that have none.
  const topics = resources
    .slice(0, maxResources)
    .flatMap(({ resourceType: type, resourceName }) => (type === resourceType.topic ? resourceName : []))
  await broker.configs.refreshTopics(topics.filter(name => broker.metadata.topic(name) !== null))
  const list = { api: describeConfigs, apiVersion, field: 'results' }
  const results = await describeAll(
    broker,
    list,
    resources,
    ({ resourceType: type, resourceName, configurationKeys }, at) => {
      const keys = new Set(configurationKeys)
      const found = at >= maxResources ? tooMany : entriesOf(broker, type, resourceName)
      const head = { resourceType: type, resourceName }
      if ('code' in found) return { ...head, errorCode: found.code, errorMessage: found.message }
      const configs = found
        .filter(({ name }) => keys.size === 0 || keys.has(name))
        .map(({ name, key, isReadOnly, isSecret = false, value, source, synonyms }) => {
          const isSensitive = isSecret || key.type === 'password'
          return {
            name,
            value: isSensitive ? null : value,
            readOnly: isReadOnly,
            isSensitive,
            ...(apiVersion === 0 ? { isDefault: source === configSource.default } : { configSource: source }),
            ...(apiVersion >= 1 && request.includeSynonyms
              ? { synonyms: synonyms.map(synonym => (isSensitive ? { ...synonym, value: null } : synonym)) }
              : {}),
            ...(apiVersion >= 3
              ? {
                  configType: key === unknownKey ? 0 : configType[key.type],
                  documentation: request.includeDocumentation ? documentationOf(key) : null,
                }
              : { documentation: null }),
          }
        })
      return { ...head, errorCode: errorCode.NONE, errorMessage: null, configs }
    },
  )
  return { results }
})

function documentationOf({ about, unsupported }: ConfigKey<unknown>): string {
  return unsupported === undefined ? about : `${about} Has no effect on this broker: ${unsupported}.`
}

interface Entry extends ConfigInForce {
  name: string
  key: ConfigKey<unknown>
  isReadOnly: boolean
  /** Whether to hide the value although the key is not a password. */
  isSecret?: boolean
}

/** For keys whose synonyms all have the same unit. */
function firstOf(synonyms: ConfigSynonym[]): ConfigInForce {
  const { value, source } = synonyms[0]!
  return { value, source, synonyms }
}

function entriesOf(broker: Broker, type: number, name: string): Entry[] | Refusal {
  if (type === resourceType.topic) return topicEntries(broker, name)
  if (type === resourceType.broker) return otherBroker(broker, name) ?? brokerEntries(broker, name === '')
  if (type === resourceType.brokerLogger) return otherBroker(broker, name) ?? loggerEntries(broker)
  if (type === resourceType.group) return groupEntries(broker, name)
  return unsupported(type)
}

function topicEntries(broker: Broker, topic: string): Entry[] | Refusal {
  const problem = topicNameProblem(topic)
  if (problem !== null) return { code: errorCode.INVALID_TOPIC_EXCEPTION, message: problem }
  if (broker.metadata.topic(topic) === null) {
    return { code: errorCode.UNKNOWN_TOPIC_OR_PARTITION, message: `Topic '${topic}' does not exist.` }
  }
  const own = broker.configs.topicTexts(topic)
  const minIsr = defaultMinIsr(broker, topic, factorOf(broker, topic))
  return Object.entries(topicKeys).map(([name, { key }]) => ({
    name,
    key,
    isReadOnly: false,
    ...topicSetting(broker.settings, own, name, minIsr),
  }))
}

/**
 * The replicas of the topic's widest partition, or of its narrowest one while replicas are being added. The metadata
 * does not tell which those are, but a replica on this broker knows.
 */
function factorOf({ metadata, replicas: local }: Broker, topic: string): number {
  let [widest, narrowest, isGrowing] = [0, Number.POSITIVE_INFINITY, false]
  for (const [index, { replicas }] of metadata.topic(topic)!.partitions) {
    const adding = local.partition(topic, index)?.state.adding ?? []
    const factor = replicas.filter(id => !adding.includes(id)).length
    widest = Math.max(widest, factor)
    narrowest = Math.min(narrowest, factor)
    isGrowing ||= adding.length > 0
  }
  return isGrowing ? narrowest : widest
}

function groupEntries(broker: Broker, groupId: string): Entry[] | Refusal {
  const resource = groupResource(broker, groupId)
  if ('code' in resource) return resource
  const own = broker.configs.groupTexts(groupId)
  return groupKeys.map(({ name, key, ofBroker }) => {
    const value = own.get(name)
    const otherwise =
      ofBroker === null
        ? [{ name, value: configText(key.default), source: configSource.default }]
        : brokerSynonyms(broker.settings, ofBroker)
    return {
      name,
      key,
      isReadOnly: false,
      ...firstOf(
        value === undefined ? otherwise : [{ name, value, source: configSource.group }, ...otherwise],
      ),
    }
  })
}

/** This broker's configuration; with `isShared`, only the cluster-wide dynamic defaults. */
function brokerEntries({ settings }: Broker, isShared: boolean): Entry[] {
  const { own, shared } = settings.stored
  const names = isShared
    ? shared.keys()
    : new Set([...Object.keys(brokerKeys), ...shared.keys(), ...own.keys(), ...settings.given.keys()])
  return [...names].map(name => {
    const ofAll = keyOfAllListeners(name)
    const key = declarationOf(ofAll ?? name) ?? unknownKey
    // A per-listener value overrides the broker-wide one. A plugin's setting has no default.
    const synonyms = Object.hasOwn(brokerKeys, name)
      ? brokerSynonyms(settings, name)
      : [
          ...brokerSynonyms(settings, name).slice(0, -1),
          ...(ofAll === null ? [] : brokerSynonyms(settings, ofAll).filter(({ value }) => value !== null)),
        ]
    return {
      name,
      key,
      isReadOnly: ofAll !== null || !isLive(name),
      isSecret: !isShared && synonyms.some(synonym => isResolvedSecret(settings, synonym.name, key)),
      ...firstOf(
        isShared ? synonyms.filter(({ source }) => source === configSource.dynamicDefaultBroker) : synonyms,
      ),
    }
  })
}

/**
 * Describes an unknown setting as a password, so that its value is hidden. The setting may belong to a
 * plugin, as `super.users` belongs to the authorizer, and may be secret.
 */
const unknownKey = config.password({ default: null, about: 'Not a known broker setting.' })
const loggerKey = config.string({ default: 'INFO', about: 'Events of this level and above are logged.' })

function loggerEntries({ log }: Broker): Entry[] {
  return [...log.levels.all()].map(([name, level]) => ({
    name,
    key: loggerKey,
    isReadOnly: false,
    ...firstOf([{ name, value: level.toUpperCase(), source: configSource.dynamicBrokerLogger }]),
  }))
}
