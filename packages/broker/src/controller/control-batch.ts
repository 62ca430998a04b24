import type { LeaderAndIsrRequest, StopReplicaRequest, UpdateMetadataRequest } from '@vivarium/kafka-protocol'
import { leaderAndIsrType, updateMetadataType, ZERO_UUID } from '@vivarium/kafka-protocol'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { type Endpoint, securityProtocolIds } from '../metadata/zookeeper-layout.ts'
import type { ControlledPartition, ControllerContext, LiveBroker } from './controller-context.ts'
import { type ControlRequest, type Deciding, send, visitAll } from './effects.ts'

type LeaderState = LeaderAndIsrRequest['topicStates'][number]['partitionStates'][number]
type MetadataState = UpdateMetadataRequest['topicStates'][number]['partitionStates'][number]
type DescribedBroker = UpdateMetadataRequest['liveBrokers'][number]
type StopState = StopReplicaRequest['topicStates'][number]['partitionStates'][number]
type TopicStates<S> = Map<string, { topicName: string; topicId: string; partitionStates: S[] }>

export const leaderDuringDelete = -2
const epochDuringDelete = -2
/**
 * The maximum number of partitions in one LeaderAndIsr request. Creating a replica costs a broker several
 * fsyncs, and the broker must respond within `controller.socket.timeout.ms`.
 */
const maxRolesPerRequest = 500

/**
 * Collects the requests of one decision and sends them in the order that brokers need: LeaderAndIsr to new
 * leaders and followers, then UpdateMetadata to everyone, then StopReplica.
 */
export class ControlBatch {
  readonly #context: ControllerContext
  /** LeaderAndIsr by broker. The value says whether the replica is new on that broker. */
  readonly #leaders = new Map<number, Map<ControlledPartition, boolean>>()
  /** StopReplica by broker. The value says whether to delete the replica's log. */
  readonly #stops = new Map<number, Map<ControlledPartition, boolean>>()
  /** Brokers that get the full list of their partitions in this batch. */
  readonly #complete = new Set<number>()
  readonly #changed = new Set<ControlledPartition>()
  readonly #metadataBrokers = new Set<number>()
  /** Whether `#metadataBrokers` has all brokers, so that they need not be added again for each partition. */
  #informsAllBrokers = false
  #hasAllMetadata = false

  constructor(context: ControllerContext) {
    this.#context = context
  }

  /**
   * Sends the partition's leader and ISR to `brokers`, and its metadata to everyone. No LeaderAndIsr is sent
   * for a topic that is being deleted, because a broker that has already deleted its log would create the log
   * again.
   */
  addLeaderAndIsr(brokers: readonly number[], partition: ControlledPartition, isNew: boolean): void {
    for (const broker of this.#context.isDeleting(partition.topic) ? [] : brokers) {
      if (broker < 0) continue
      const states = entry(this.#leaders, broker)
      states.set(partition, isNew || states.get(partition) === true)
    }
    this.addMetadata([partition])
  }

  /**
   * Sends these brokers a full LeaderAndIsr request, which lists all their partitions, because they may have
   * missed the removal of some replicas.
   */
  nameAllOf(brokers: Iterable<number>): void {
    for (const broker of brokers) {
      entry(this.#leaders, broker)
      this.#complete.add(broker)
    }
  }

  addStopReplica(broker: number, partition: ControlledPartition, isDelete: boolean): void {
    if (broker < 0) return
    const states = entry(this.#stops, broker)
    states.set(partition, isDelete || states.get(partition) === true)
  }

  /**
   * Sends the metadata of these partitions, and the list of live brokers, to all brokers or only to
   * `brokers`.
   */
  addMetadata(partitions: Iterable<ControlledPartition>, brokers?: Iterable<number>): void {
    if (!this.#informsAllBrokers) {
      for (const broker of brokers ?? this.#context.brokers.keys())
        if (broker >= 0) this.#metadataBrokers.add(broker)
      this.#informsAllBrokers = brokers === undefined
    }
    if (this.#hasAllMetadata) return
    for (const partition of partitions) if (partition.leadership !== null) this.#changed.add(partition)
  }

  /**
   * Sends a full UpdateMetadata request. The brokers then forget every partition that is not listed, which
   * matters if they have missed a topic deletion.
   */
  addAllMetadata(brokers?: Iterable<number>): void {
    this.#hasAllMetadata = true
    this.addMetadata([], brokers)
  }

  *flush(): Deciding<void> {
    const requests: ControlRequest[] = []
    yield* visitAll(
      this.#roleLists(),
      ([broker, roles]) => requests.push(this.#leaderAndIsr(broker, roles)),
      ([, roles]) => roles.size,
    )
    if (this.#metadataBrokers.size > 0) {
      const body = yield* this.#updateMetadata()
      for (const broker of this.#metadataBrokers) {
        if (this.#context.brokers.has(broker)) requests.push({ api: 'UpdateMetadata', broker, body })
      }
    }
    for (const [broker, states] of this.#stops) {
      if (this.#context.brokers.has(broker)) requests.push(this.#stopReplica(broker, states))
    }
    this.#leaders.clear()
    this.#stops.clear()
    this.#complete.clear()
    this.#changed.clear()
    this.#metadataBrokers.clear()
    this.#informsAllBrokers = false
    this.#hasAllMetadata = false
    yield* send(requests)
  }

  /** The recipient and the partitions of each LeaderAndIsr request. */
  *#roleLists(): Generator<[number, ReadonlyMap<ControlledPartition, boolean>]> {
    for (const [broker, states] of this.#leaders) {
      if (!this.#context.brokers.has(broker)) continue
      // A full request cannot be split, because the broker drops the partitions that it omits.
      const max = this.#complete.has(broker) ? Number.POSITIVE_INFINITY : maxRolesPerRequest
      for (const some of inPieces(states, max)) yield [broker, some]
    }
  }

  #leaderAndIsr(broker: number, states: ReadonlyMap<ControlledPartition, boolean>): ControlRequest {
    const leaders = new Set<number>()
    const topicStates = this.#byTopic(states, (partition, isNew): LeaderState => {
      const { leadership } = partition
      leaders.add(leadership!.leader)
      return {
        topicName: partition.topic,
        partitionIndex: partition.index,
        controllerEpoch: leadership!.controllerEpoch,
        leader: leadership!.leader,
        leaderEpoch: leadership!.leaderEpoch,
        isr: shared(leadership!.isr),
        partitionEpoch: leadership!.partitionEpoch,
        replicas: shared(partition.replicas),
        addingReplicas: shared(partition.adding),
        removingReplicas: shared(partition.removing),
        isNew,
        leaderRecoveryState: leadership!.leaderRecoveryState,
        logStartOffset: partition.survey?.logStartOffset ?? 0,
      }
    })
    const liveLeaders = [...leaders].flatMap(id => {
      const endpoint = this.#endpointOf(id)
      return endpoint === null ? [] : [{ brokerId: id, hostName: endpoint.host, port: endpoint.port }]
    })
    const type = this.#complete.has(broker) ? leaderAndIsrType.full : leaderAndIsrType.partial
    return { api: 'LeaderAndIsr', broker, body: { type, topicStates, liveLeaders } }
  }

  *#updateMetadata(): Deciding<Pick<UpdateMetadataRequest, 'type' | 'topicStates' | 'liveBrokers'>> {
    const topics: TopicStates<MetadataState> = new Map()
    yield* visitAll(this.#hasAllMetadata ? this.#context.partitions() : this.#changed, partition => {
      if (partition.leadership !== null) this.#statesOf(topics, partition).push(this.#metadataOf(partition))
    })
    const { brokers, returning } = this.#context
    const liveBrokers = [...brokers.values(), ...returning.values()].map(describeBroker)
    const type = this.#hasAllMetadata ? updateMetadataType.full : updateMetadataType.partial
    return { type, topicStates: [...topics.values()], liveBrokers }
  }

  #metadataOf(partition: ControlledPartition): MetadataState {
    const { leadership } = partition
    const isDeleting = this.#context.isDeleting(partition.topic)
    return {
      topicName: partition.topic,
      partitionIndex: partition.index,
      controllerEpoch: leadership!.controllerEpoch,
      leader: isDeleting ? leaderDuringDelete : leadership!.leader,
      leaderEpoch: leadership!.leaderEpoch,
      isr: shared(leadership!.isr),
      zkVersion: leadership!.partitionEpoch,
      replicas: shared(partition.replicas),
      offlineReplicas: partition.replicas.filter(id => !this.#context.isOnline(partition, id)),
    }
  }

  #stopReplica(broker: number, states: ReadonlyMap<ControlledPartition, boolean>): ControlRequest {
    const topicStates = this.#byTopic(states, (partition, deletePartition): StopState => {
      const isDeleting = this.#context.isDeleting(partition.topic)
      const leaderEpoch = isDeleting ? epochDuringDelete : (partition.leadership?.leaderEpoch ?? -1)
      return { partitionIndex: partition.index, leaderEpoch, deletePartition }
    })
    return { api: 'StopReplica', broker, body: { topicStates } }
  }

  #byTopic<S>(
    states: ReadonlyMap<ControlledPartition, boolean>,
    state: (partition: ControlledPartition, flag: boolean) => S,
  ): { topicName: string; topicId: string; partitionStates: S[] }[] {
    const topics: TopicStates<S> = new Map()
    for (const [partition, flag] of states) this.#statesOf(topics, partition).push(state(partition, flag))
    return [...topics.values()]
  }

  #statesOf<S>(topics: TopicStates<S>, { topic }: ControlledPartition): S[] {
    return getOrInsert(topics, topic, () => ({
      topicName: topic,
      topicId: this.#context.topics.get(topic)?.topicId ?? ZERO_UUID,
      partitionStates: [],
    })).partitionStates
  }

  /**
   * The leader's address for other brokers. All brokers of a cluster use the same listener name among
   * themselves.
   */
  #endpointOf(leader: number): Endpoint | null {
    const endpoints = this.#context.brokers.get(leader)?.endpoints ?? []
    const { interBrokerListener } = this.#context.settings
    return endpoints.find(({ listener }) => listener === interBrokerListener) ?? endpoints[0] ?? null
  }
}

/**
 * Caches each broker's entry for UpdateMetadata requests, because every request lists all brokers. A
 * registration never changes, so its entry stays valid.
 */
const describedBrokers = new WeakMap<LiveBroker, DescribedBroker>()

function describeBroker(broker: LiveBroker): DescribedBroker {
  const known = describedBrokers.get(broker)
  if (known !== undefined) return known
  const endpoints = broker.endpoints.map(({ listener, host, port, securityProtocol }) => ({
    port,
    host,
    listener,
    securityProtocol: securityProtocolIds[securityProtocol],
  }))
  const described = { id: broker.id, v0Host: '', v0Port: 0, endpoints, rack: broker.rack }
  describedBrokers.set(broker, described)
  return described
}

/** A request need not copy a list of brokers: the controller replaces such lists, and never changes one. */
function shared(brokers: readonly number[]): number[] {
  return brokers as number[]
}

/** Splits a map; an empty one stays whole. */
function* inPieces<K, V>(map: ReadonlyMap<K, V>, max: number): Generator<ReadonlyMap<K, V>> {
  if (map.size <= max) return yield map
  const entries = [...map]
  for (let at = 0; at < entries.length; at += max) yield new Map(entries.slice(at, at + max))
}

function entry<K, V>(map: Map<number, Map<K, V>>, key: number): Map<K, V> {
  return getOrInsert(map, key, () => new Map())
}
