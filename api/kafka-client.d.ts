import * as $_bufbuild_protobuf from '@bufbuild/protobuf';
import * as $avsc from 'avsc';
import * as $kafka_protocol from './kafka-protocol.js';
import * as $node_tls from 'node:tls';
import * as $platform from './platform.js';
export interface AbortedTransaction {
    producerId: number;
    firstOffset: number;
}
export interface Acl {
    resourceType: Word<'resourceType'>;
    resourceName: string;
    patternType: Word<'patternType'>;
    principal: string;
    host: string;
    operation: Word<'operation'>;
    permissionType: Word<'permissionType'>;
}
export type AclFilter = Partial<Omit<Acl, 'patternType'>> & {
    patternType?: Acl['patternType'] | 'MATCH';
};
export interface Address {
    host: string;
    port: number;
}
export interface Assignment {
    partitions: readonly TopicPartition[];
    userData: Buffer | null;
}
export interface Assignor {
    readonly name: string;
    readonly isCooperative: boolean;
    assign(members: ReadonlyMap<string, Candidate>, partitionCounts: ReadonlyMap<string, number>): Map<string, TopicPartition[]>;
}
export type AssignorName = keyof typeof assignors;
export interface Attempt {
    readonly signal: AbortSignal;
    readonly failures: number;
}
export type AvroFieldValue<F> = F extends {
    type: infer Type;
} ? AvroValue<Type> : unknown;
export type AvroValue<S> = S extends keyof Primitives ? Primitives[S] : S extends readonly (infer Branch)[] ? AvroValue<Branch> : S extends {
    type: 'array';
    items: infer Item;
} ? AvroValue<Item>[] : S extends {
    type: 'map';
    values: infer Value;
} ? Record<string, AvroValue<Value>> : S extends {
    type: 'enum';
    symbols: readonly (infer Symbol)[];
} ? Symbol : S extends {
    type: 'fixed';
} ? Buffer : S extends {
    type: 'record';
    fields: readonly (infer Field)[];
} ? {
    [F in Field as F extends {
        name: infer Name extends string;
    } ? Name : never]: AvroFieldValue<F>;
} : S extends {
    type: infer Inner extends string;
} ? AvroValue<Inner> : unknown;
export interface BatchOutcome {
    clientId: string;
    topic: string;
    partition: number;
    records: number;
    bytes: number;
    error: Error | null;
}
export declare class BrokerConnection {
    readonly address: Address;
    readonly versions: Map<number, VersionRange>;
    features: ClusterFeatures;
    private constructor();
    static open(address: Address, settings: ConnectionSettings): Promise<BrokerConnection>;
    get isClosed(): boolean;
    get isOutdated(): boolean;
    versionOf(api: {
        key: number;
        name: string;
        versions: VersionRange;
    }, wanted?: VersionRange): number | null;
    request<Q extends $kafka_protocol.Fields, R extends $kafka_protocol.Fields>(api: $kafka_protocol.Api<Q, R>, body: $kafka_protocol.Encodable<$kafka_protocol.Infer<Q>>, timeoutMs: number, versions?: VersionRange): Promise<$kafka_protocol.Infer<R>>;
    send<Q extends $kafka_protocol.Fields, R extends $kafka_protocol.Fields>(api: $kafka_protocol.Api<Q, R>, body: $kafka_protocol.Encodable<$kafka_protocol.Infer<Q>>): void;
    close(): void;
}
export interface BrokerInfo extends Address {
    rack: string | null;
}
export interface Candidate extends Holding {
    topics: readonly string[];
}
export interface ClientWarning {
    clientId: string;
    message: string;
    error: Error;
}
export declare class Cluster implements AsyncDisposable {
    readonly clientId: string;
    readonly requestTimeoutMs: number;
    readonly retryForMs: number;
    readonly metadataMaxAgeMs: number;
    readonly clock: $platform.Clock;
    readonly random: $platform.Random;
    constructor(options: ClusterOptions);
    get isClosed(): boolean;
    get closing(): AbortSignal;
    get isUnreachable(): boolean;
    get clusterId(): string | null;
    get controllerId(): number;
    get brokers(): ReadonlyMap<number, BrokerInfo>;
    levelOf(feature: string): number;
    refresh(names: readonly string[] | null): Promise<TopicInfo[]>;
    topic(name: string): Promise<TopicInfo>;
    topics(names: readonly string[] | null): Promise<TopicInfo[]>;
    known(name: string): TopicInfo | undefined;
    isCurrent(name: string): boolean;
    forget(names: readonly string[]): void;
    leaderOf(topic: string, partition: number): number | null;
    leaderEpochOf(topic: string, partition: number): number;
    any<Q extends $kafka_protocol.Fields, R extends $kafka_protocol.Fields>(api: $kafka_protocol.Api<Q, R>, body: $kafka_protocol.Encodable<$kafka_protocol.Infer<Q>>): Promise<$kafka_protocol.Infer<R>>;
    warn(error: Error): void;
    suspect(id: number): void;
    broker<Q extends $kafka_protocol.Fields, R extends $kafka_protocol.Fields>(id: number, api: $kafka_protocol.Api<Q, R>, body: $kafka_protocol.Encodable<$kafka_protocol.Infer<Q>>, options?: RequestOptions): Promise<$kafka_protocol.Infer<R>>;
    connection(id: number, lane?: Lane): Promise<BrokerConnection>;
    controller<Q extends $kafka_protocol.Fields, R extends $kafka_protocol.Fields>(api: $kafka_protocol.Api<Q, R>, body: $kafka_protocol.Encodable<$kafka_protocol.Infer<Q>>, codesOf: (answer: $kafka_protocol.Infer<R>) => readonly number[]): Promise<$kafka_protocol.Infer<R>>;
    coordinator<Q extends $kafka_protocol.Fields, R extends $kafka_protocol.Fields>(kind: 'group' | 'transaction', key: string, api: $kafka_protocol.Api<Q, R>, body: $kafka_protocol.Encodable<$kafka_protocol.Infer<Q>>, codeOf: (answer: $kafka_protocol.Infer<R>) => number, options?: RequestOptions & {
        retryForMs?: number;
    }): Promise<$kafka_protocol.Infer<R>>;
    coordinatorOf(kind: 'group' | 'transaction', key: string): Promise<BrokerInfo & {
        id: number;
    }>;
    retry<T>(attempt: () => Promise<T>, forMs?: number): Promise<T>;
    pause(ms: number): Promise<void>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface ClusterFeatures {
    readonly epoch: number;
    readonly levels: ReadonlyMap<string, number>;
}
export interface ClusterOptions extends Partial<ConnectionSettings> {
    bootstrapServers: string | readonly string[];
    requestTimeoutMs?: number;
    retryForMs?: number;
    metadataMaxAgeMs?: number;
    random?: $platform.Random;
}
export interface ConfigEntry extends ConfigValue {
    value: string | null;
    isOwn: boolean;
    isReadOnly: boolean;
    isSecret: boolean;
    about: string;
    synonyms: ConfigValue[];
}
export interface ConfigOwner {
    type: keyof typeof types;
    name: string;
}
export type ConfigSource = (typeof sources)[number];
export interface ConfigValue {
    name: string;
    value: string | null;
    source: ConfigSource;
}
export interface ConnectionChange {
    clientId: string;
    broker: string;
    isOpen: boolean;
    error?: Error;
}
export declare class ConnectionError extends KafkaError {
    name: string;
    constructor(message: string, cause?: unknown);
}
export interface ConnectionSettings {
    clientId: string;
    connectTimeoutMs: number;
    tls?: $node_tls.ConnectionOptions | true | undefined;
    sasl?: $kafka_protocol.Sasl | undefined;
    network: $platform.Network;
    clock: $platform.Clock;
}
export type Content = string | Uint8Array | null;
export interface CreateOptions {
    mustBeNew?: boolean;
    awaitsLeaders?: boolean;
}
export declare class DamagedRecordsError extends KafkaError {
    name: string;
    readonly firstOffset: number;
    readonly nextOffset: number;
    constructor(place: string, { firstOffset, nextOffset }: {
        firstOffset: number;
        nextOffset: number;
    }, cause: Error);
}
export interface DelegationToken {
    tokenId: string;
    hmac: Buffer;
    owner: string;
    requester: string;
    renewers: string[];
    createdMs: number;
    expiresMs: number;
    maxMs: number;
}
export declare class Delivery {
    readonly done: Promise<void>;
    constructor(recordCount: number);
    settle(count: number, error: Error | null): void;
}
export interface Election extends TopicPartition {
    error: ServerError | null;
}
export interface Feature {
    name: string;
    level: number;
    min: number;
    max: number;
    epoch: number;
}
export type FetchAnswer = {
    readonly status: number;
    readonly body: string;
} | {
    readonly problem: string;
};
export interface FetchRequest {
    readonly url: string;
    readonly method: 'GET' | 'POST';
    readonly headers: Readonly<Record<string, string>>;
    readonly body?: string;
    readonly ca?: string | undefined;
}
export interface Fetched extends TopicPartition {
    records: RecordCursor;
    endOffset: number;
}
export interface Format<T> extends WriteFormat<T> {
    readonly deserialize: (bytes: Buffer, start: number, end: number) => T;
}
export declare class GroupConsumer implements AsyncDisposable {
    constructor(cluster: Cluster, options: GroupConsumerOptions);
    eachRecord(process: (record: ReceivedRecord, attempt: Attempt) => unknown, options?: ProcessingOptions): Promise<void>;
    eachBatch(process: Processor, options?: ProcessingOptions): Promise<void>;
    poll(timeoutMs: number): Promise<ReceivedRecord[]>;
    commit(): Promise<void>;
    giveBack(records: readonly ReceivedRecord[]): void;
    get assignment(): TopicPartition[];
    pause(partitions?: readonly TopicPartition[]): void;
    resume(partitions?: readonly TopicPartition[]): void;
    seek(place: PlacedPartition): void;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface GroupConsumerOptions extends GroupReaderOptions {
    assignor?: AssignorName;
    protocol?: 'classic' | 'consumer';
}
export interface GroupFilter {
    states?: readonly string[];
    types?: readonly GroupType[];
    mayBePartial?: boolean;
}
export interface GroupInfo extends ListedGroup {
    protocol: string;
    members: GroupMemberInfo[];
}
export declare class GroupMember {
    constructor(cluster: Cluster, role: GroupRole, options: GroupMemberOptions);
    get membership(): Membership | null;
    run(): Promise<void>;
    rejoin(): void;
    close(): Promise<void>;
}
export interface GroupMemberInfo {
    memberId: string;
    instanceId: string | null;
    clientId: string;
    host: string;
    partitions: readonly TopicPartition[];
    metadata: Buffer;
    assignment: Buffer;
}
export interface GroupMemberOptions {
    groupId: string;
    sessionTimeoutMs?: number;
    rebalanceTimeoutMs?: number;
    heartbeatMs?: number;
    groupInstanceId?: string | null;
}
export interface GroupReaderOptions extends GroupMemberOptions {
    topics: readonly (string | RegExp)[];
    startAt?: 'earliest' | 'latest';
    isReadCommitted?: boolean;
    commits?: boolean;
    commitIntervalMs?: number;
    maxRecords?: number;
    maxPollIntervalMs?: number;
    rackId?: string;
    onAssigned?: (partitions: readonly TopicPartition[]) => void;
    onRevoked?: (partitions: readonly TopicPartition[]) => void | Promise<void>;
}
export interface GroupRole {
    readonly assignorName: string;
    subscription(): Subscription | Promise<Subscription>;
    assign(members: ReadonlyMap<string, Subscription>): Map<string, Assignment> | Promise<Map<string, Assignment>>;
    assigned(assignment: Assignment, membership: Membership): void | Promise<void>;
    revoked(): void | Promise<void>;
    lost(): void | Promise<void>;
}
export type GroupType = 'classic' | 'consumer' | 'share';
export type Header = readonly [name: string, value: Buffer | null];
export interface Holding {
    owned: readonly TopicPartition[];
    generationId: number;
}
export interface Identity {
    readonly producerId: number;
    readonly producerEpoch: number;
}
export interface Job extends ReceivedRecord {
    readonly deliveries: number;
    readonly signal: AbortSignal;
    readonly accept: () => void;
    readonly release: () => void;
    readonly reject: (reason?: unknown) => void;
}
export interface JobAttempt {
    clientId: string;
    groupId: string;
    topic: string;
    partition: number;
    offset: number;
    deliveries: number;
    durationMs: number;
    outcome: 'accepted' | 'released' | 'rejected';
    error: Error | null;
}
export interface JobOptions {
    concurrency?: number;
    retryPauseMs?: number;
    deadLetters?: string;
}
export declare class JobQueue implements AsyncDisposable {
    constructor(cluster: Cluster, options: JobQueueOptions);
    eachJob(process: (job: Job) => unknown, options?: JobOptions): Promise<void>;
    [Symbol.asyncIterator](): AsyncGenerator<Job, void, void>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface JobQueueOptions {
    groupId: string;
    topics: readonly (string | RegExp)[];
    startAt?: 'earliest' | 'latest';
    rackId?: string;
}
export type JsonSchemaValue<S> = S extends {
    const: infer Value;
} ? Value : S extends {
    enum: readonly (infer Value)[];
} ? Value : S extends {
    anyOf: readonly (infer Part)[];
} | {
    oneOf: readonly (infer Part)[];
} ? JsonSchemaValue<Part> : S extends {
    type: 'string';
} ? string : S extends {
    type: 'number' | 'integer';
} ? number : S extends {
    type: 'boolean';
} ? boolean : S extends {
    type: 'null';
} ? null : S extends {
    type: 'array';
    items: infer Item;
} ? JsonSchemaValue<Item>[] : S extends {
    type: 'object';
    properties: infer Properties;
} ? ObjectValue<Properties, S extends {
    required: readonly (infer Name)[];
} ? Name : never> : unknown;
export declare class KafkaError extends Error {
    name: string;
    readonly isRetriable: boolean;
    constructor(message: string, options?: {
        isRetriable?: boolean;
        cause?: unknown;
    });
}
export type Kind = keyof typeof words;
export interface KnownEnd {
    readonly offset: number;
    readonly atMs: number;
}
export type Lane = 'control' | 'fetch' | 'produce' | `join ${string}` | `jobs ${string}`;
export interface ListedGroup {
    groupId: string;
    type: GroupType;
    protocolType: string;
    state: string;
}
export interface ListedTransaction {
    transactionalId: string;
    producerId: number;
    state: string;
    coordinator: number;
}
export type LocalAnswer = (request: FetchRequest) => FetchAnswer;
export interface LogDirectory {
    path: string;
    error: ServerError | null;
    totalBytes: number | null;
    freeBytes: number | null;
    replicas: StoredReplica[];
}
export interface Membership {
    groupId: string;
    generationId: number;
    memberId: string;
    groupInstanceId: string | null;
}
export interface NewTopic {
    name: string;
    partitions: number;
    replicationFactor?: number;
    replicas?: Replicas;
    configs?: Readonly<Record<string, string>>;
}
export type ObjectValue<Properties, Required> = {
    [Name in keyof Properties as Name extends Required ? Name : never]: JsonSchemaValue<Properties[Name]>;
} & {
    [Name in keyof Properties as Name extends Required ? never : Name]?: JsonSchemaValue<Properties[Name]>;
};
export type OutgoingHeader = readonly [name: string, value: Content];
export interface OutgoingRecord {
    topic: string;
    key?: string | Uint8Array | null;
    value: string | Uint8Array | null;
    partition?: number;
    timestampMs?: number;
    headers?: readonly OutgoingHeader[];
}
export interface PartitionInfo {
    leader: number;
    leaderEpoch: number;
    replicas: number[];
    isr: number[];
}
export declare class PartitionReader {
    constructor(cluster: Cluster, options?: ReaderOptions);
    add({ topic, partition }: TopicPartition, offset: number): void;
    remove({ topic, partition }: TopicPartition): void;
    pause({ topic, partition }: TopicPartition, isPaused?: boolean): void;
    knownEndOf({ topic, partition }: TopicPartition): KnownEnd | null;
    poll(timeoutMs: number): Promise<Fetched[]>;
    wait(timeoutMs: number): Promise<void>;
    take(): Fetched[];
    readCommitted(): void;
    wake(): void;
    close(): void;
}
export declare class PartitionsError extends ServerError {
    name: string;
    readonly refusals: readonly Refusal[];
    constructor(refusals: readonly Refusal[]);
}
export interface PlacedPartition extends TopicPartition {
    offset: number;
    metadata?: string;
}
export interface Primitives {
    null: null;
    boolean: boolean;
    int: number;
    long: number | bigint;
    float: number;
    double: number;
    bytes: Buffer;
    string: string;
}
export interface ProcessingOptions {
    concurrency?: number;
    retries?: number;
    retryPauseMs?: number;
    deadLetters?: string;
    exactlyOnce?: TransactionalProducer;
}
export type Processor = (records: ReceivedRecord[], attempt: Attempt) => unknown;
export declare class Producer implements AsyncDisposable {
    protected readonly cluster: Cluster;
    protected readonly options: SenderOptions;
    protected readonly sender: Sender;
    constructor(cluster: Cluster, options?: ProducerOptions, terms?: Terms);
    get bufferedBytes(): number;
    add(topic: string, partition: number, key: Content, value: Content, timestampMs: number, headers?: readonly OutgoingHeader[]): void;
    protected accepted: number;
    send(records: readonly OutgoingRecord[]): Promise<void>;
    lastOffsetOf(topic: string, partition: number): number | null;
    flush(): Promise<void>;
    protected placed(): Promise<Error | null>;
    close(): Promise<void>;
    stop(): void;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface ProducerInfo extends TopicPartition {
    producerId: number;
    producerEpoch: number;
    lastSequence: number;
    lastTimestampMs: number;
    coordinatorEpoch: number;
    openSince: number | null;
}
export interface ProducerOptions {
    compression?: (typeof $kafka_protocol.compressionTypes)[number];
    acks?: 'all' | -1 | 1 | 0;
    isIdempotent?: boolean;
    deliveryTimeoutMs?: number;
}
export interface Quota {
    entity: QuotaEntity;
    limits: Record<string, number>;
}
export type QuotaEntity = {
    readonly [type in 'user' | 'client-id' | 'ip']?: string | null;
};
export interface ReadFrom {
    topic: string;
    last?: number;
    offsets?: ReadonlyMap<number, number>;
}
export interface ReadOptions {
    isReadCommitted?: boolean;
    signal?: AbortSignal;
    untilEnd?: boolean;
}
export interface ReaderOptions {
    isReadCommitted?: boolean;
    maxWaitMs?: number;
    maxPartitionBytes?: number;
    outOfRange?: 'earliest' | 'latest' | undefined;
    rackId?: string | undefined;
    awaitsPartitions?: boolean;
}
export interface ReceivedRecord extends TopicPartition {
    offset: number;
    timestampMs: number;
    timestampType: TimestampType;
    key: Buffer | null;
    value: Buffer | null;
    headers: readonly Header[];
}
export declare class RecordCursor {
    buffer: Buffer;
    offset: number;
    timestampMs: number;
    keyStart: number;
    keyEnd: number;
    valueStart: number;
    valueEnd: number;
    readonly nextOffset: number;
    constructor(bytes: Buffer, from: number, aborted?: readonly AbortedTransaction[]);
    get nextBatchOffset(): number;
    next(): boolean;
    get end(): number;
    get timestampType(): TimestampType;
    get key(): Buffer | null;
    get value(): Buffer | null;
    get headers(): readonly Header[];
}
export interface Refusal {
    readonly topic: string;
    readonly partition: number;
    readonly error: ServerError;
}
export interface RegisteredSchema {
    readonly id: number;
    readonly schema: string;
    readonly version?: number;
}
export declare class RegistryClient {
    constructor(url: string, options?: RegistryOptions);
    find(id: number): Promise<StoredSchema | null>;
    version(subject: string, version: number | 'latest'): Promise<StoredSchema | null>;
    subjects(): Promise<readonly string[]>;
    versions(subject: string): Promise<readonly number[] | null>;
    compatibility(subject: string): Promise<string>;
    check(subject: string, schema: SchemaWithReferences): Promise<readonly string[]>;
    register(subject: string, schema: SchemaWithReferences): Promise<number>;
}
export interface RegistryOptions {
    readonly headers?: Readonly<Record<string, string>>;
    readonly ca?: string | undefined;
}
export interface RemotePlace extends TopicPartition {
    localStart: number;
    remoteEnd: number | null;
}
export interface ReplicaMove extends TopicPartition {
    replicas: readonly number[] | null;
}
export type Replicas = readonly (readonly number[])[];
export interface RequestOptions {
    lane?: Lane | undefined;
    timeoutMs?: number | undefined;
    versions?: VersionRange | undefined;
}
export interface RequestTrace {
    clientId: string;
    broker: string;
    api: string;
}
export interface RunningMove extends TopicPartition {
    replicas: number[];
    adding: number[];
    removing: number[];
}
export interface Schema<T> {
    readonly '~standard': {
        readonly version: 1;
        readonly vendor: string;
        readonly validate: (value: unknown) => {
            readonly value: T;
            readonly issues?: undefined;
        } | {
            readonly issues: readonly {
                readonly message: string;
                readonly path?: unknown;
            }[];
        } | Promise<unknown>;
        readonly types?: {
            readonly input: unknown;
            readonly output: T;
        } | undefined;
    };
}
export interface SchemaReference {
    readonly subject: string;
    readonly version: number;
}
export interface SchemaRegistry {
    find(id: number): string;
    latest(subject: string): RegisteredSchema;
    register(subject: string, schema: string, more?: Omit<SchemaWithReferences, 'schema'>): number;
}
export interface SchemaWithReferences {
    readonly schema: string;
    readonly schemaType?: string;
    readonly references?: readonly SchemaReference[];
}
export interface ScramUser {
    name: string;
    mechanisms: $kafka_protocol.ScramMechanism[];
    iterations: Partial<Record<$kafka_protocol.ScramMechanism, number>>;
}
export interface SendTrace {
    clientId: string;
    records: OutgoingRecord[];
}
export declare class Sender {
    failure: Error | null;
    constructor(cluster: Cluster, options: SenderOptions, terms: Terms);
    get bufferedBytes(): number;
    get identity(): Identity | null;
    set identity(identity: Identity);
    lastOffsetOf(topic: string, partition: number): number;
    get round(): number;
    checkOpen(round?: number): void;
    refuse(error: Error, round?: number): void;
    add(topic: string, partition: number, key: Content, value: Content, timestampMs: number, headers: readonly OutgoingHeader[] | undefined, delivery: Delivery | null): void;
    flush(turn?: number): Promise<Error | null>;
    endTurn(end: () => Promise<void>): Promise<void>;
    abandon(error: Error): Promise<void>;
    resume(): void;
    stop(error: Error): void;
}
export interface SenderOptions {
    compression: (typeof $kafka_protocol.compressionTypes)[number];
    acks: 'all' | 1 | 0;
    isIdempotent: boolean;
    deliveryTimeoutMs: number;
}
export declare class ServerError extends KafkaError {
    name: string;
    readonly code: number;
    readonly detail: string | null;
    constructor(code: number, what: string, detail?: string | null);
}
export interface ShareGroupInfo {
    groupId: string;
    state: string;
    epoch: number;
    assignmentEpoch: number;
    members: {
        memberId: string;
        clientId: string;
        host: string;
        epoch: number;
        partitions: TopicPartition[];
    }[];
}
export interface ShareGroupProgress extends TopicPartition {
    offset: number;
    lag: number | null;
    leaderEpoch: number;
}
export interface StoredReplica extends TopicPartition {
    sizeBytes: number;
    offsetLag: number;
    isFuture: boolean;
}
export interface StoredSchema extends SchemaWithReferences {
    readonly id: number;
    readonly version?: number;
    readonly references?: readonly (SchemaReference & {
        readonly name: string;
    })[];
}
export interface Subscription {
    topics: readonly string[];
    userData: Buffer | null;
}
export interface Terms {
    readonly transactionalId: string | null;
    readonly versions: VersionRange | undefined;
    identify(): Promise<Identity>;
    isPrepared(place: TopicPartition): boolean;
    prepare(places: readonly TopicPartition[], identity: Identity): Promise<void>;
}
export type TimestampType = 'CreateTime' | 'LogAppendTime';
export interface TopicInfo {
    name: string;
    topicId: string;
    isInternal: boolean;
    partitions: PartitionInfo[];
}
export interface TopicPartition {
    topic: string;
    partition: number;
}
export declare class TopicWatch {
    constructor(cluster: Cluster, wanted: readonly (string | RegExp)[], 
    onChange: (mustAssign: boolean) => void);
    names(): Promise<string[]>;
    counts(): Promise<ReadonlyMap<string, number>>;
    firstCount(topic: string): number;
    assigned(counts: ReadonlyMap<string, number>): void;
    close(): void;
}
export interface TransactionInfo extends ListedTransaction {
    producerEpoch: number;
    timeoutMs: number;
    startedMs: number | null;
    partitions: TopicPartition[];
}
export interface TransactionOptions extends ProducerOptions {
    transactionalId: string;
    transactionTimeoutMs?: number;
}
export declare class TransactionalProducer extends Producer {
    constructor(cluster: Cluster, options: TransactionOptions);
    start(): Promise<void>;
    send(records: readonly OutgoingRecord[]): Promise<void>;
    sendOffsets(offsets: readonly PlacedPartition[], member: Membership): Promise<void>;
    commit(): Promise<void>;
    abort(): Promise<void>;
}
export type VersionRange = readonly [number, number];
export type Word<K extends Kind> = Exclude<keyof (typeof words)[K], 'ANY' | 'MATCH'>;
export interface WriteFormat<T> {
    readonly name: string;
    readonly serialize: (value: T) => Uint8Array;
    readonly placedBy?: (key: T) => Uint8Array;
}
export declare function abortTransaction(cluster: Cluster, { topic, partition }: TopicPartition, producer: Pick<ProducerInfo, 'producerId' | 'producerEpoch' | 'coordinatorEpoch'>): Promise<void>;
export declare function addPartitions(cluster: Cluster, topic: string, count: number, { replicas }?: {
    replicas?: Replicas | null | undefined;
}): Promise<void>;
export declare function announceRegistry(url: string, answer: LocalAnswer): () => void;
export declare const assignors: {
    readonly range: Assignor;
    readonly 'cooperative-sticky': Assignor;
};
export declare function avro<T = never, const S extends $avsc.Schema | undefined = $avsc.Schema | undefined>(registry: SchemaRegistry, subject: string, schema?: S): Format<[T] extends [never] ? AvroValue<S> : T>;
export declare const bytes: Format<Uint8Array>;
export declare function changeConfigs(cluster: Cluster, owner: ConfigOwner, changes: Readonly<Record<string, string | null>>, { awaitsBrokers }?: {
    awaitsBrokers?: boolean | undefined;
}): Promise<void>;
export declare function changeFeature(cluster: Cluster, name: string, level: number, { isDowngrade }?: {
    isDowngrade?: boolean | undefined;
}): Promise<void>;
export declare function changeQuotas(cluster: Cluster, entity: QuotaEntity, limits: Readonly<Record<string, number | null>>): Promise<void>;
export declare function commitOffsets(cluster: Cluster, offsets: readonly PlacedPartition[], member: Membership | {
    groupId: string;
}): Promise<void>;
export declare function committedOffsets(cluster: Cluster, groupId: string, partitions: readonly TopicPartition[] | null, { awaitsTransactions }?: {
    awaitsTransactions?: boolean | undefined;
}): Promise<PlacedPartition[]>;
export declare function createAcls(cluster: Cluster, acls: readonly Acl[]): Promise<void>;
export declare function createDelegationToken(cluster: Cluster, { owner, renewers, maxLifetimeMs }?: {
    maxLifetimeMs?: number | undefined;
    owner?: string | null | undefined;
    renewers?: readonly string[] | undefined;
}): Promise<DelegationToken>;
export declare function createTopics(cluster: Cluster, topics: readonly NewTopic[], { mustBeNew, awaitsLeaders }?: CreateOptions): Promise<void>;
export declare function decodeAssignment(bytes: Buffer): Assignment;
export declare function decodeSubscription(bytes: Buffer): Subscription;
export declare function deleteAcls(cluster: Cluster, filter: AclFilter): Promise<Acl[]>;
export declare function deleteGroup(cluster: Cluster, groupId: string): Promise<void>;
export declare function deleteOffsets(cluster: Cluster, groupId: string, partitions: readonly TopicPartition[]): Promise<void>;
export declare function deletePassword(cluster: Cluster, name: string, mechanism: $kafka_protocol.ScramMechanism): Promise<void>;
export declare function deleteRecordsBefore(cluster: Cluster, places: readonly PlacedPartition[]): Promise<PlacedPartition[]>;
export declare function deleteShareGroupOffsets(cluster: Cluster, groupId: string, topics: readonly string[]): Promise<void>;
export declare function deleteTopics(cluster: Cluster, names: readonly string[]): Promise<void>;
export declare function describeConfigs(cluster: Cluster, owner: ConfigOwner, names?: readonly string[] | null): Promise<ConfigEntry[]>;
export declare function describeFeatures(cluster: Cluster): Promise<Feature[]>;
export declare function describeGroup(cluster: Cluster, groupId: string): Promise<GroupInfo>;
export declare function describeProducers(cluster: Cluster, partitions: readonly TopicPartition[], { broker }?: {
    broker?: number | null | undefined;
}): Promise<ProducerInfo[]>;
export declare function describeShareGroup(cluster: Cluster, groupId: string): Promise<ShareGroupInfo>;
export declare function describeTopicConfigs(cluster: Cluster, topics: readonly string[], names?: readonly string[] | null): Promise<Map<string, ConfigEntry[]>>;
export declare function describeTransaction(cluster: Cluster, transactionalId: string): Promise<TransactionInfo>;
export declare function electLeaders(cluster: Cluster, partitions: readonly TopicPartition[] | null, { isUnclean }?: {
    isUnclean?: boolean | undefined;
}): Promise<Election[]>;
export declare function electPreferredLeaders(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<void>;
export declare function expireDelegationToken(cluster: Cluster, hmac: Buffer, periodMs?: number): Promise<number>;
export declare function findGroups(cluster: Cluster, { states, types, mayBePartial }?: GroupFilter): Promise<ListedGroup[]>;
export declare const float64: Format<number>;
export declare function groupProgress(cluster: Cluster, groupId: string): Promise<PlacedPartition[]>;
export declare const int32: Format<number>;
export declare const int64: Format<number>;
export declare function json<T>(schema?: Schema<T>): Format<T>;
export declare function jsonSchema<T = never, const S extends object = object>(registry: SchemaRegistry, subject: string, schema: S): Format<[T] extends [never] ? JsonSchemaValue<S> : T>;
export declare function listAcls(cluster: Cluster, filter?: AclFilter): Promise<Acl[]>;
export declare function listConfiguredGroups(cluster: Cluster): Promise<string[]>;
export declare function listDelegationTokens(cluster: Cluster, owners?: readonly string[] | null): Promise<DelegationToken[]>;
export declare function listGroups(cluster: Cluster): Promise<string[]>;
export declare function listOffsets(cluster: Cluster, partitions: readonly TopicPartition[], at: keyof typeof specialTimes | number): Promise<PlacedPartition[]>;
export declare function listQuotas(cluster: Cluster, entity?: QuotaEntity): Promise<Quota[]>;
export declare function listShareGroups(cluster: Cluster): Promise<string[]>;
export declare function listTransactions(cluster: Cluster, filter?: {
    states?: readonly string[];
    producerIds?: readonly number[];
    olderThanMs?: number;
}): Promise<ListedTransaction[]>;
export declare function listUsers(cluster: Cluster, names?: readonly string[] | null): Promise<ScramUser[]>;
export declare function logDirectories(cluster: Cluster, broker: number, partitions?: readonly TopicPartition[] | null, { timeoutMs }?: {
    timeoutMs?: number | undefined;
}): Promise<LogDirectory[]>;
export declare function moveReplicas(cluster: Cluster, moves: readonly ReplicaMove[]): Promise<void>;
export declare function moveToDirectory(cluster: Cluster, broker: number, path: string, partitions: readonly TopicPartition[]): Promise<void>;
export declare function offsetsOf(cluster: Cluster, partitions: readonly TopicPartition[], at: 'earliest' | 'latest' | 'written' | number, isReadCommitted?: boolean): Promise<PlacedPartition[]>;
export declare function partitionOf(key: Uint8Array, partitionCount: number): number;
export declare function protobuf<D extends $_bufbuild_protobuf.DescMessage>(registry: SchemaRegistry, subject: string, message: D): Format<$_bufbuild_protobuf.MessageShape<D>>;
export declare function readTopics(cluster: Cluster, from: readonly ReadFrom[], options?: ReadOptions): AsyncGenerator<ReceivedRecord[]>;
export declare function remotePlacesOf(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<RemotePlace[]>;
export declare function removeMembers(cluster: Cluster, groupId: string, members: readonly Pick<GroupMemberInfo, 'memberId' | 'instanceId'>[]): Promise<void>;
export declare function renewDelegationToken(cluster: Cluster, hmac: Buffer, periodMs?: number): Promise<number>;
export declare function resetShareGroup(cluster: Cluster, groupId: string, places: readonly PlacedPartition[]): Promise<void>;
export declare function runningMoves(cluster: Cluster): Promise<RunningMove[]>;
export declare function schemaRegistry(url: string, options?: RegistryOptions): SchemaRegistry;
export declare function schemasInMemory(): SchemaRegistry;
export declare function setPassword(cluster: Cluster, name: string, password: string, { mechanism, iterations }?: {
    iterations?: number | undefined;
    mechanism?: "SCRAM-SHA-256" | "SCRAM-SHA-512" | undefined;
}): Promise<void>;
export declare function shareGroupProgress(cluster: Cluster, groupId: string): Promise<ShareGroupProgress[]>;
export declare const sources: readonly ['UNKNOWN', 'DYNAMIC_TOPIC_CONFIG', 'DYNAMIC_BROKER_CONFIG', 'DYNAMIC_DEFAULT_BROKER_CONFIG', 'STATIC_BROKER_CONFIG', 'DEFAULT_CONFIG', 'DYNAMIC_BROKER_LOGGER_CONFIG', 'DYNAMIC_CLIENT_METRICS_CONFIG', 'DYNAMIC_GROUP_CONFIG'];
export declare const specialTimes: {
    readonly latest: -1;
    readonly earliest: -2;
    readonly maxTimestamp: -3;
    readonly earliestLocal: -4;
    readonly latestTiered: -5;
};
export declare const text: Format<string>;
export declare const types: {
    readonly topic: 2;
    readonly broker: 4;
    readonly 'broker-logger': 8;
    readonly group: 32;
};
export declare const words: {
    readonly resourceType: {
        readonly ANY: 1;
        readonly TOPIC: 2;
        readonly GROUP: 3;
        readonly CLUSTER: 4;
        readonly TRANSACTIONAL_ID: 5;
        readonly DELEGATION_TOKEN: 6;
        readonly USER: 7;
    };
    readonly patternType: {
        readonly ANY: 1;
        readonly MATCH: 2;
        readonly LITERAL: 3;
        readonly PREFIXED: 4;
    };
    readonly operation: {
        readonly ANY: 1;
        readonly ALL: 2;
        readonly READ: 3;
        readonly WRITE: 4;
        readonly CREATE: 5;
        readonly DELETE: 6;
        readonly ALTER: 7;
        readonly DESCRIBE: 8;
        readonly CLUSTER_ACTION: 9;
        readonly DESCRIBE_CONFIGS: 10;
        readonly ALTER_CONFIGS: 11;
        readonly IDEMPOTENT_WRITE: 12;
        readonly CREATE_TOKENS: 13;
        readonly DESCRIBE_TOKENS: 14;
    };
    readonly permissionType: {
        readonly ANY: 1;
        readonly DENY: 2;
        readonly ALLOW: 3;
    };
};
