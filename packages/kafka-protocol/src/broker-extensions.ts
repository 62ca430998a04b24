import { api, array, bool, bytes, int16, int32, int64, string } from './schema.ts'

// Requests that only Vivarium's own brokers and tools send. ApiVersions does not advertise these requests to
// other clients.

/**
 * Asks a broker what it knows about the given producers, both as a transaction coordinator and as a replica.
 * Unlike ListTransactions, the response lists the `__transaction_state` partitions that the broker has
 * searched. Once the responses cover every partition, the caller can prove that no coordinator knows a given
 * producer.
 */
export const traceProducers = api(
  { key: 20_003, name: 'TraceProducers', versions: [0, 0], flexibleFrom: 0 },
  { producerIds: array(int64()) },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** The partitions of `__transaction_state` that this broker has loaded. */
    statePartitions: array({ index: int32(), leaderEpoch: int32() }),
    transactions: array({
      producerId: int64(),
      producerEpoch: int16(),
      /** False if no transaction has begun in this epoch. */
      hasBegun: bool(),
      /** The partitions of an open or ending transaction, as `topic partition`. */
      partitions: array(string()),
      /** How long this broker has been the coordinator without interruption. */
      coordinatedForMs: int64(),
    }),
    /**
     * The partitions that may contain a commit marker of a producer. For each producer, only the two
     * partitions with the highest producer epochs are listed.
     */
    commits: array({ producerId: int64(), producerEpoch: int16(), partition: string() }),
  },
)

/**
 * The heartbeat that brokers send each other for fast failover. A broker responds only after its disks have
 * made progress on any pending writes, so a hung disk causes missed heartbeats.
 */
export const peerHeartbeat = api(
  { key: 20_010, name: 'PeerHeartbeat', versions: [0, 0], flexibleFrom: 0 },
  {},
  { throttleTimeMs: int32(), errorCode: int16() },
)

/** Asks a broker whether its replicas are fit to lead: undamaged, and on a disk with ample space. */
export const checkReplicas = api(
  { key: 20_011, name: 'CheckReplicas', versions: [0, 0], flexibleFrom: 0 },
  { partitions: array({ topic: string(), partition: int32() }) },
  { throttleTimeMs: int32(), errorCode: int16(), areFit: array(bool()) },
)

/**
 * Asks the controller to make `successor` the leader of a partition. If `successor` is already the leader,
 * the controller removes the sending broker from the ISR instead.
 */
export const resignReplicas = api(
  { key: 20_012, name: 'ResignReplicas', versions: [0, 0], flexibleFrom: 0 },
  {
    brokerId: int32(),
    partitions: array({ topic: string(), partition: int32(), leaderEpoch: int32(), successor: int32() }),
  },
  { throttleTimeMs: int32(), errorCode: int16() },
)

/** Controls the rebalancer of Vivarium's controller, and returns its status. */
export const rebalance = api(
  { key: 20_030, name: 'Rebalance', versions: [0, 0], flexibleFrom: 0 },
  {
    /** The action: `start`, `undrain` or `cancel`. An empty string only queries the status. */
    action: string(),
    /** The brokers to drain or undrain. */
    brokers: array(int32()),
    /** Bytes/s that each broker may receive; 0 for the configured rate. */
    throttle: int64(),
    validateOnly: bool(),
    /** Whether topics lose replicas if too few brokers remain. */
    reducesReplicas: bool({ tag: 0, taggedSince: 0 }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    /**
     * The reason why the request was rejected or why the rebalance is waiting. Empty if there is no problem.
     */
    problem: string(),
    /** `running`, `cancelled` or `done`. */
    state: string(),
    drained: array(int32()),
    partitionsLeft: int32(),
    bytesLeft: int64(),
    /** The throttle that was requested for the current or last rebalance. */
    throttle: int64({ tag: 0, taggedSince: 0 }),
    /** The reassignments that the `start` action has planned. */
    moves: array({
      topic: string(),
      partition: int32(),
      from: array(int32()),
      to: array(int32()),
      bytes: int64(),
    }),
    /** The effect of the plan on each broker. Each array holds two values: before and after the rebalance. */
    brokers: array({ id: int32(), replicas: array(int32()), leaders: array(int32()), bytes: array(int64()) }),
  },
)

/** Asks a broker for the facts about its log directories that DescribeLogDirs lacks. */
export const describeDisks = api(
  { key: 20_031, name: 'DescribeDisks', versions: [0, 0], flexibleFrom: 0 },
  {},
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** Directories of one machine that have the same `fileSystemId` share their free space. */
    directories: array({ path: string(), fileSystemId: string(), reserveBytes: int64() }),
  },
)

const offsetRange = { topic: string(), partition: int32(), offset: int64(), nextOffset: int64() }

/**
 * Reads verified batches from a leader or a follower, for repair. The response contains all of the replica's
 * batches from the requested offset up to the `nextOffset` in the response. `records` is null if the replica
 * lacks these offsets.
 */
export const readReplica = api(
  { key: 20_013, name: 'ReadReplica', versions: [0, 0], flexibleFrom: 0 },
  { ...offsetRange, topicId: string() },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    highWatermark: int64(),
    nextOffset: int64(),
    /** Whether the leader epochs in the returned batches may be corrupt. */
    isDoubtful: bool(),
    records: bytes({ nullableSince: 0 }),
  },
)

/**
 * Makes a broker skip the damaged offsets in a range if no intact copy of them exists. `vivarium
 * skip-damaged` sends this request. ApiVersions lists it only for Vivarium's own clients.
 */
export const skipDamaged = api(
  { key: 20_014, name: 'SkipDamaged', versions: [0, 0], flexibleFrom: 0 },
  offsetRange,
  { throttleTimeMs: int32(), errorCode: int16(), skippedCount: int64() },
)
