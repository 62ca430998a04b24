import { api, array, bool, bytes, int16, int32, int64, string } from './schema.ts'

// Requests of Vivarium's own brokers and tools. ApiVersions does not list them for other clients.

/**
 * Asks a broker what it knows about these producers, as a transaction coordinator and as a replica. Unlike ListTransactions, the
 * response says which part of `__transaction_state` it covers, so a producer's absence can be proved.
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
    /** For each producer, the two partitions with its highest epochs among those that may have a commit marker of it. */
    commits: array({ producerId: int64(), producerEpoch: int16(), partition: string() }),
  },
)

/** The heartbeat of fast failover. A broker responds as soon as its disks have made progress with their pending writes. */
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

/** Asks the controller to make `successor` the leader. If that is the leader already, the sender leaves the ISR instead. */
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
    /** `start`, `undrain` or `cancel`; empty for the status alone. */
    action: string(),
    /** The brokers to drain or undrain. */
    brokers: array(int32()),
    /** Bytes/s that each broker may receive; 0 for the configured rate. */
    throttle: int64(),
    validateOnly: bool(),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    /** Why the request was refused, or why the rebalance is waiting; otherwise empty. */
    problem: string(),
    /** `running`, `cancelled` or `done`. */
    state: string(),
    drained: array(int32()),
    partitionsLeft: int32(),
    bytesLeft: int64(),
    /** The plan of `start`. */
    moves: array({
      topic: string(),
      partition: int32(),
      from: array(int32()),
      to: array(int32()),
      bytes: int64(),
    }),
    /** Its effect, as pairs of the values before and after. */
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

/** Asks any replica for verified batches. It returns all that it has up to its `nextOffset`, or null if it lacks those offsets. */
export const readReplica = api(
  { key: 20_013, name: 'ReadReplica', versions: [0, 0], flexibleFrom: 0 },
  { ...offsetRange, topicId: string() },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    highWatermark: int64(),
    nextOffset: int64(),
    /** Whether their leader epochs may be damaged. */
    isDoubtful: bool(),
    records: bytes({ nullableSince: 0 }),
  },
)

/** `vivarium skip-damaged` gives up the offsets in this range of which no good copy exists. Only Vivarium's clients are told of it. */
export const skipDamaged = api(
  { key: 20_014, name: 'SkipDamaged', versions: [0, 0], flexibleFrom: 0 },
  offsetRange,
  { throttleTimeMs: int32(), errorCode: int16(), skippedCount: int64() },
)
