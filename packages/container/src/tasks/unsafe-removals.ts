// Decides whether a topic setting or an ACL must stay, although the values no longer declare it.
import type { Acl, ConfigEntry } from '@vivarium/kafka-client'

type IsSafe = (current: string, fallback: string) => boolean

/** A negative number means that there is no limit. */
const limitOf = (text: string) => (Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text))
const wordsOf = (text: string) => new Set(text.toLowerCase().match(/\w+/g))

const isNotLower: IsSafe = (current, fallback) => limitOf(fallback) >= limitOf(current)
const isNotHigher: IsSafe = (current, fallback) => limitOf(fallback) <= limitOf(current)
const addsNothing: IsSafe = (current, fallback) => wordsOf(fallback).isSubsetOf(wordsOf(current))
const turnsNothingOn: IsSafe = (current, fallback) => /false/i.test(fallback) || /true/i.test(current)

/** The settings that affect retention or durability, and when the brokers' default may replace them. */
const guardedSettings: Readonly<Record<string, IsSafe>> = {
  'cleanup.policy': addsNothing,
  'delete.retention.ms': isNotLower,
  'file.delete.delay.ms': isNotLower,
  'flush.messages': isNotHigher,
  'flush.ms': isNotHigher,
  'local.retention.bytes': isNotLower,
  'local.retention.ms': isNotLower,
  'max.compaction.lag.ms': isNotLower,
  // Retention goes by timestamps, so records can expire earlier with either type.
  'message.timestamp.type': addsNothing,
  'min.cleanable.dirty.ratio': isNotLower,
  'min.compaction.lag.ms': isNotLower,
  'min.insync.replicas': isNotLower,
  'remote.storage.enable': addsNothing,
  'retention.bytes': isNotLower,
  'retention.ms': isNotLower,
  'unclean.leader.election.enable': turnsNothingOn,
}

/** Returns why a topic must keep a setting of its own, or null. */
export function reasonToKeepSetting({
  name,
  value,
  synonyms,
}: Pick<ConfigEntry, 'name' | 'value' | 'synonyms'>): string | null {
  const isSafe = guardedSettings[name]
  if (isSafe === undefined) return null
  const fallback = synonyms.find(synonym => synonym.source !== 'DYNAMIC_TOPIC_CONFIG')
  if (value === null || fallback?.value == null) return 'the brokers do not report its default'
  const unitMs = { 'log.retention.hours': 3_600_000, 'log.retention.minutes': 60_000 }[fallback.name]
  if (isSafe(value, unitMs === undefined ? fallback.value : String(Number(fallback.value) * unitMs)))
    return null
  return `${fallback.name}=${fallback.value} would replace ${value}, and could shorten retention or weaken durability`
}

/**
 * Returns why an ACL must stay, or null. `others` are the ACLs that would remain, and `allowsEveryone` is
 * the brokers' setting allow.everyone.if.no.acl.found.
 */
export function reasonToKeepAcl(acl: Acl, others: readonly Acl[], allowsEveryone: boolean): string | null {
  if (acl.permissionType === 'DENY') return 'removing a denial can widen access'
  if (allowsEveryone && !others.some(other => covers(other, acl)))
    return 'allow.everyone.if.no.acl.found would open its resource to everyone'
  return null
}

/** Whether `wide` applies to every resource to which `narrow` applies. */
function covers(wide: Acl, narrow: Acl): boolean {
  const isWildcard = (acl: Acl) => acl.patternType === 'LITERAL' && acl.resourceName === '*'
  if (wide.resourceType !== narrow.resourceType) return false
  if (isWildcard(wide) || isWildcard(narrow)) return isWildcard(wide)
  if (wide.patternType === 'PREFIXED') return narrow.resourceName.startsWith(wide.resourceName)
  return narrow.patternType === 'LITERAL' && narrow.resourceName === wide.resourceName
}
