// Decides how safely the target stores a topic, and whether that is less safe than at the source.
import type { TopicInfo } from '@vivarium/kafka-client'
import { counted } from '@vivarium/platform/internal/base'
import type { MirrorSettings } from './settings.ts'
import type { SourceConfig } from './source-configs.ts'
import type { Mark } from './target-state.ts'

type Configs = Readonly<Record<string, string>>

export const minIsrKey = 'min.insync.replicas'
export const uncleanKey = 'unclean.leader.election.enable'

/** The target's side of a topic. */
export interface Placement {
  /** The replicas that each partition has, without those that are still being added. */
  readonly replicas: number
  /** Whether the operator has chosen that number. */
  readonly isChosen: boolean
  readonly liveBrokers: number
  /** The brokers' values for `minIsrKey` and `uncleanKey`. */
  readonly defaults: Configs
}

export interface Weakness {
  readonly text: string
  /** Whether the target is too small to do better, or the operator has chosen so. */
  readonly isExcused: boolean
}

/** A partition that is being reassigned has more replicas than its topic's replication factor. */
export function factorOf({ partitions }: TopicInfo): number {
  return partitions.reduce(
    (least, { replicas }) => Math.min(least, replicas.length),
    Number.POSITIVE_INFINITY,
  )
}

/** An operator has chosen the replicas with an option, by creating the topic, or by removing replicas. */
export function hasChosenReplicas(
  mark: Pick<Mark, 'replicas'>,
  replicas: number,
  settings: MirrorSettings,
): boolean {
  return settings.replicationFactor !== null || mark.replicas === 'chosen' || replicas < (mark.replicas ?? 0)
}

/**
 * The mirror applies --replication-factor only to the topics that it creates. It cannot tell whether an existing
 * topic got its replicas from an operator or from automatic creation, so it reports the difference.
 */
export function shortfallOf(
  { replicas }: Placement,
  { replicationFactor: wanted }: MirrorSettings,
): Mark['shortfall'] {
  return wanted !== null && replicas < wanted ? { replicas, wanted } : undefined
}

export function describeShortfall(
  topic: string,
  { replicas, wanted }: NonNullable<Mark['shortfall']>,
): string {
  return `${counted(replicas, 'replica')} despite --replication-factor ${wanted}, which applies only when the mirror creates a topic. Fix: run vivarium topics alter ${topic} --replication-factor ${wanted} at the target`
}

/**
 * Returns the configuration of the copy. It adds the source's defaults where they are safer than those of the
 * target, and never has a minimum ISR that the replicas cannot meet.
 */
export function configsFor(
  { copied, effective }: SourceConfig,
  { replicas, defaults }: Placement,
  { configOverrides }: MirrorSettings,
): Configs {
  const configs = { ...copied }
  if (minIsrOf(effective) > minIsrOf(defaults)) configs[minIsrKey] = effective[minIsrKey]!
  if (allowsUnclean(defaults) && !allowsUnclean(effective)) configs[uncleanKey] = 'false'
  for (const [key, value] of Object.entries(configOverrides)) {
    if (value === null) delete configs[key]
    else configs[key] = value
  }
  if (minIsrOf({ ...defaults, ...configs }) > replicas) configs[minIsrKey] = String(replicas)
  return configs
}

/** Lists the ways in which a copy with `configs` can lose records that its source would keep. */
export function weaknessesOf(
  source: { readonly replicas: number; readonly effective: Configs },
  { replicas, isChosen, liveBrokers, defaults }: Placement,
  configs: Configs,
  { configOverrides }: MirrorSettings,
): Weakness[] {
  const effective = { ...defaults, ...configs }
  const found: Weakness[] = []
  if (replicas < source.replicas)
    found.push({
      text: `${counted(replicas, 'replica')} instead of ${source.replicas}`,
      isExcused: isChosen || replicas >= liveBrokers,
    })
  if (minIsrOf(effective) < minIsrOf(source.effective))
    found.push({
      text: `${minIsrKey}=${minIsrOf(effective)} instead of ${minIsrOf(source.effective)}`,
      isExcused: minIsrKey in configOverrides || minIsrOf(effective) >= replicas,
    })
  if (allowsUnclean(effective) && !allowsUnclean(source.effective))
    found.push({ text: `${uncleanKey}=true instead of false`, isExcused: uncleanKey in configOverrides })
  return found
}

const minIsrOf = (configs: Configs): number => Number(configs[minIsrKey] ?? 1)
const allowsUnclean = (configs: Configs): boolean => configs[uncleanKey]?.trim().toLowerCase() === 'true'
