// The mirror keeps all its state in the target's ZooKeeper, and reaches it through the brokers:
//
//     /admin/mirror           the lease, the settings and the progress
//     /admin/mirror/NAME      notes: checkpoints, promoted topics, copied ACLs and quotas
//     /config/topics/TOPIC    the mark that closes a topic to producers
import { type MirrorRecord, mirrorMarkKey, readMirrorRecord } from '@vivarium/broker/internal'
import { type Cluster, ServerError } from '@vivarium/kafka-client'
import { checked } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { describeMirror } from '@vivarium/kafka-protocol/internal'
import { defaultMirrorSettings, MirrorError, type MirrorSettings } from './settings.ts'
import { checkRequests } from './source-requests.ts'

/**
 * The state of a mirrored topic.
 *
 *     closing      an empty topic of the target is being taken over, and some brokers may not know that yet
 *     copying      the topic follows its source
 *     stopped      the topic cannot follow its source, and waits for an operator
 *     promoting    the topic may already have abort markers of its own, so it never follows its source again
 */
export interface Mark {
  readonly state: 'closing' | 'copying' | 'stopped' | 'promoting'
  readonly sourceTopicId: string
  /** The partition count when the copy began. Later partitions must be copied from offset 0. */
  readonly initialPartitions: number
  /** Why the topic was stopped. */
  readonly reason?: string
  /** The most replicas that the mirror has given the topic, or `chosen` if an operator created it. */
  readonly replicas?: number | 'chosen'
  /** The ways in which the copy is less safe than its source. They are stored in case the source is lost. */
  readonly weaknesses?: readonly string[]
  /** Set while the topic has fewer replicas than --replication-factor asks for. */
  readonly shortfall?: { readonly replicas: number; readonly wanted: number }
  /** The retention settings that the promotion has turned off, with their values. */
  readonly suspended?: Readonly<Record<string, string>>
}

export interface TargetTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: number
  readonly isDeleting: boolean
  readonly configs: Readonly<Record<string, string>>
  readonly mark: Mark | null
}

export type MarkedTopic = TargetTopic & { readonly mark: Mark }

export interface TargetState {
  readonly version: number
  readonly record: MirrorRecord<MirrorSettings>
  readonly ageMs: number
  readonly notes: Map<string, string>
  readonly topics: readonly TargetTopic[]
}

/**
 * The note that keeps the mirror away from a promoted topic, even if that topic is empty or deleted. Its value is
 * the JSON of the mark's `suspended`, or empty before release 0.4.
 */
export const promotedNote = (topic: string): string => `promoted.${topic}`

export async function readTarget(
  target: Cluster,
  parts: { includeNotes?: boolean; includeTopics?: boolean } = {},
): Promise<TargetState> {
  const answer = await target
    .controller(describeMirror, parts, response => [response.errorCode])
    .catch(error => {
      if (!(error instanceof ServerError && error.code === errorCode.UNSUPPORTED_VERSION)) throw error
      throw new MirrorError(
        'The brokers of --bootstrap-server cannot be the target of a mirror. Fix: run this release of Vivarium on all of them',
      )
    })
  const { version, record, ageMs, notes, topics } = checked(answer, 'Reading the state of the mirror')
  const stored = readMirrorRecord<MirrorSettings>(Buffer.from(record))
  return {
    version,
    ageMs,
    // Stored settings may lack options.
    record: { ...stored, settings: stored.settings && { ...defaultMirrorSettings, ...stored.settings } },
    notes: new Map(notes.map(({ name, value }) => [name, value])),
    topics: topics.map(topic => {
      const { [mirrorMarkKey]: mark, ...configs } = Object.fromEntries(
        topic.configs.map(({ name, value }) => [name, value]),
      )
      return { ...topic, configs, mark: mark === undefined ? null : JSON.parse(mark) }
    }),
  }
}

/** Returns the mirrored topics with these names, or all of them if `names` is empty. */
export function mirroredAmong({ topics }: TargetState, names: readonly string[] = []): MarkedTopic[] {
  const wanted = new Set(names)
  return topics
    .filter((topic): topic is MarkedTopic => topic.mark !== null && !topic.isDeleting)
    .filter(({ name }) => wanted.size === 0 || wanted.has(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** Returns the id of the source. Rejects if the target cannot mirror that cluster. */
export async function checkSource(
  source: Cluster,
  target: Cluster,
  { record }: TargetState,
): Promise<string> {
  await Promise.all([source.refresh([]), target.refresh([])])
  await checkRequests(source)
  const { clusterId } = source
  if (clusterId === null) throw new MirrorError('The source has no cluster id. It needs Kafka 2.4 or newer')
  if (clusterId === target.clusterId)
    throw new MirrorError(
      `The source and the target are the same cluster, ${clusterId}. Fix: correct --source`,
    )
  if ((record.sourceClusterId ?? clusterId) !== clusterId)
    throw new MirrorError(
      `The target mirrors cluster ${record.sourceClusterId}, but the source is cluster ${clusterId}. Fix: correct --source, or promote the earlier mirror and run vivarium mirror reset`,
    )
  return clusterId
}
