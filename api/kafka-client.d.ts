import * as $_bufbuild_protobuf from '@bufbuild/protobuf';
import * as $kafka_protocol from './kafka-protocol.js';
import * as $node_net from 'node:net';
import * as $node_tls from 'node:tls';
import * as $platform from './platform.js';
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
export declare class Admin {
    constructor(cluster: Cluster);
    describeCluster(): Promise<ClusterInfo>;
    describeFeatures(): Promise<Feature[]>;
    updateFeatures(levels: Readonly<Record<string, number>>, options?: {
        isDowngrade?: boolean;
    }): Promise<void>;
    listTopics({ listInternal }?: {
        listInternal?: boolean | undefined;
    }): Promise<string[]>;
    describeTopics(names?: readonly string[] | null): Promise<TopicInfo[]>;
    createTopics(newTopics: readonly NewTopicInput[], options?: CreateOptions): Promise<void>;
    deleteTopics(names: readonly string[]): Promise<void>;
    createPartitions(topic: string, totalCount: number, options?: {
        replicas?: Replicas | null;
        validateOnly?: boolean;
    }): Promise<void>;
    listOffsets(partitions: readonly $kafka_protocol.TopicPartition[], at: OffsetSpec, options?: {
        isReadCommitted?: boolean;
    }): Promise<PartitionOffset[]>;
    deleteRecords(before: readonly PartitionOffset[]): Promise<PartitionOffset[]>;
    describeConfigs(resource: ConfigResource, names?: readonly string[] | null): Promise<ConfigEntry[]>;
    describeTopicConfigs(topicNames: readonly string[], names?: readonly string[] | null): Promise<Map<string, ConfigEntry[]>>;
    alterConfigs(resource: ConfigResource, changes: Readonly<Record<string, string | null>>, options?: {
        awaitsBrokers?: boolean;
        validateOnly?: boolean;
    }): Promise<void>;
    listConfigResources(type: ConfigResource['type']): Promise<string[]>;
    listGroups(filter?: GroupFilter): Promise<ListedGroup[]>;
    describeConsumerGroups<const Ids extends readonly string[]>(groupIds: Ids): Promise<OneEach<Ids, GroupInfo>>;
    deleteConsumerGroups(groupIds: readonly string[]): Promise<void>;
    removeMembersFromConsumerGroup(groupId: string, members: readonly Pick<GroupMemberInfo, 'memberId' | 'instanceId'>[]): Promise<void>;
    listConsumerGroupOffsets(groupId: string, partitions?: readonly $kafka_protocol.TopicPartition[] | null, { requireStable, includeResets }?: {
        includeResets?: boolean | undefined;
        requireStable?: boolean | undefined;
    }): Promise<PartitionOffset[]>;
    alterConsumerGroupOffsets(groupId: string, offsets: readonly PartitionOffset[]): Promise<void>;
    deleteConsumerGroupOffsets(groupId: string, partitions: readonly $kafka_protocol.TopicPartition[]): Promise<void>;
    describeShareGroups<const Ids extends readonly string[]>(groupIds: Ids): Promise<OneEach<Ids, ShareGroupInfo>>;
    listShareGroupOffsets(groupId: string): Promise<ShareGroupProgress[]>;
    alterShareGroupOffsets(groupId: string, offsets: readonly PartitionOffset[]): Promise<void>;
    deleteShareGroupOffsets(groupId: string, topicNames: readonly string[]): Promise<void>;
    alterPartitionReassignments(changes: readonly PartitionReassignment[]): Promise<void>;
    listPartitionReassignments(): Promise<OngoingReassignment[]>;
    electLeaders(partitions: readonly $kafka_protocol.TopicPartition[] | null, options?: {
        isUnclean?: boolean;
    }): Promise<Election[]>;
    describeLogDirs(brokerId: number, partitions?: readonly $kafka_protocol.TopicPartition[] | null, options?: {
        timeoutMs?: number;
    }): Promise<LogDirectory[]>;
    alterReplicaLogDirs(brokerId: number, path: string, partitions: readonly $kafka_protocol.TopicPartition[]): Promise<void>;
    createAcls(bindings: readonly Acl[]): Promise<void>;
    describeAcls(filter?: AclFilter): Promise<Acl[]>;
    deleteAcls(filter: AclFilter): Promise<Acl[]>;
    describeClientQuotas(entity?: QuotaEntity): Promise<Quota[]>;
    alterClientQuotas(entity: QuotaEntity, limits: Readonly<Record<string, number | null>>): Promise<void>;
    describeUserScramCredentials(names?: readonly string[] | null): Promise<ScramUser[]>;
    alterUserScramCredentials(user: string, password: string | null, options?: {
        mechanism?: $kafka_protocol.ScramMechanism;
        iterations?: number;
    }): Promise<void>;
    createDelegationToken(options?: {
        owner?: string | null;
        renewers?: readonly string[];
        maxLifetimeMs?: number;
    }): Promise<DelegationToken>;
    describeDelegationToken(owners?: readonly string[] | null): Promise<DelegationToken[]>;
    renewDelegationToken(hmac: Buffer, periodMs?: number): Promise<number>;
    expireDelegationToken(hmac: Buffer, periodMs?: number): Promise<number>;
    listTransactions(filter?: {
        states?: readonly string[];
        producerIds?: readonly number[];
        olderThanMs?: number;
        mayBePartial?: boolean;
    }): Promise<ListedTransaction[]>;
    describeTransactions<const Ids extends readonly string[]>(transactionalIds: Ids): Promise<OneEach<Ids, TransactionInfo>>;
    describeProducers(partitions: readonly $kafka_protocol.TopicPartition[], options?: {
        broker?: number | null;
    }): Promise<ProducerInfo[]>;
    abortTransaction(partition: $kafka_protocol.TopicPartition, producer: Pick<ProducerInfo, 'producerId' | 'producerEpoch' | 'coordinatorEpoch'>): Promise<void>;
}
export interface AlertFacts {
    plainSummary?: string | undefined;
    cause?: string | undefined;
    probeError?: 'refused' | 'reset' | 'timeout' | 'unknown-host' | 'expired-certificate' | 'unregistered' | undefined;
    topics?: string[] | undefined;
    record?: {
        topic: string;
        partition: number;
        offset: number;
    } | undefined;
    quote?: string | undefined;
}
export interface AlertRecord {
    id: string;
    fingerprint: string;
    rule: string;
    state: AlertState;
    severity: Severity;
    labels: Record<string, string>;
    annotations: {
        summary: string;
        advice: string;
        runbook: string;
        detail?: string | undefined;
        client?: string | undefined;
        path?: string | undefined;
        change?: string | undefined;
        undo?: string | undefined;
        expiry?: string | undefined;
        consequences?: string | undefined;
        impact?: string | undefined;
        cause?: string | undefined;
        link?: string | undefined;
    };
    facts?: AlertFacts | undefined;
    topics?: readonly string[] | undefined;
    isReminder?: boolean | undefined;
    isUpdate?: boolean | undefined;
    incident?: string | undefined;
    incidentRule?: string | undefined;
    value: number | null;
    peak?: number | undefined;
    ts: number;
    startsAt: number;
    firedAt: number | null;
    endsAt: number | null;
}
export type AlertState = 'pending' | 'firing' | 'resolved' | 'inactive';
export interface Assignment {
    partitions: readonly $kafka_protocol.TopicPartition[];
    userData: Buffer | null;
}
export interface Assignor {
    readonly name: string;
    readonly isCooperative: boolean;
    assign(members: ReadonlyMap<string, Candidate>, partitionCounts: ReadonlyMap<string, number>): Map<string, $kafka_protocol.TopicPartition[]>;
}
export type AssignorName = keyof typeof assignors;
export interface Attempt {
    readonly signal: AbortSignal;
    readonly failures: number;
}
export type Attributes = Record<string, string | number | boolean | undefined>;
export interface AuditRecord {
    ts: number;
    server: string;
    cluster: string;
    user: string;
    operation: string;
    result: string;
    session?: string;
    ip?: string;
    znode?: string;
    znodeType?: string;
    acl?: string;
    source: LogRecord['source'];
}
export type AvroSchema = string | object;
export type AvroValue<S, Namespace extends string = ''> = string extends S ? unknown : S extends keyof Primitives ? Primitives[S] : S extends readonly unknown[] ? UnionValue<S, Namespace> : S extends {
    type: 'array';
    items: infer Item;
} ? AvroValue<Item, Namespace>[] : S extends {
    type: 'map';
    values: infer Value;
} ? Record<string, AvroValue<Value, Namespace>> : S extends {
    type: 'enum';
    symbols: readonly (infer Symbol)[];
} ? Symbol : S extends {
    type: 'fixed';
} ? Buffer : S extends {
    type: 'record' | 'error';
    fields: readonly (infer Field)[];
} ? {
    [F in Field as F extends {
        name: infer Name extends string;
    } ? Name : never]: FieldValue<F, NamespaceOf<S, Namespace>>;
} : S extends {
    type: infer Inner extends string;
} ? AvroValue<Inner> : unknown;
export interface BatchAttempt extends Attempt {
    readonly nextOffset: number;
    readonly endOffset: number;
    readonly isInterrupted: boolean;
    stopAt(offset: number): void;
    keepAlive(): Promise<void> | null;
}
export interface BatchOutcome {
    clientId: string;
    topic: string;
    partition: number;
    records: number;
    bytes: number;
    error: Error | null;
}
export type BranchName<S, Namespace extends string> = S extends {
    name: infer Name extends string;
} ? FullName<Name, NamespaceOf<S, Namespace>> : TypeName<S> extends keyof Primitives | 'array' | 'map' ? TypeName<S> : FullName<TypeName<S> & string, Namespace>;
export interface BreakerLimits {
    readonly maxPauseMs: number;
    readonly isOutage: (error: unknown) => boolean;
}
export declare class BrokerConnection {
    readonly address: Address;
    readonly versions: Map<number, VersionRange>;
    features: ClusterFeatures;
    private constructor();
    static open(address: Address, settings: ConnectionSettings, signal?: AbortSignal): Promise<BrokerConnection>;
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
export interface BrokerSample {
    id: number;
    isUp: boolean;
    leads: number;
    holds: number;
    disk: {
        totalBytes: number;
        freeBytes: number;
    } | null;
    produceMs: number | null;
}
export declare class BufferFullError extends KafkaError {
    name: string;
    constructor(message: string);
}
export interface Candidate extends Holding {
    topics: readonly string[];
}
export interface ClientRecord {
    ts: number;
    cluster: string;
    client: string;
    connections: number;
    requestsPerSecond: number;
    bytesPerSecond: number | null;
    errorsPerSecond: number | null;
    watches: number | null;
    ephemerals: number | null;
    expiredSessions?: number;
    closedSessions?: number;
    endedSessions?: {
        ts: number;
        isExpired: boolean;
        timeoutMs: number;
        ephemerals: number;
        user: string | null;
    }[];
}
export interface ClientWarning {
    clientId: string;
    message: string;
    error: Error;
}
export interface CloseOptions {
    timeoutMs?: number;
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
    ping(): Promise<void>;
    refresh(names: readonly string[] | null): Promise<TopicInfo[]>;
    topic(name: string, { allowAutoTopicCreation }?: {
        allowAutoTopicCreation?: boolean | undefined;
    }): Promise<TopicInfo>;
    topics(names: readonly string[] | null): Promise<TopicInfo[]>;
    known(name: string): TopicInfo | undefined;
    isCurrent(name: string): boolean;
    leaderOf(topic: string, partition: number): number | null;
    leaderEpochOf(topic: string, partition: number): number;
    any<Q extends $kafka_protocol.Fields, R extends $kafka_protocol.Fields>(api: $kafka_protocol.Api<Q, R>, body: $kafka_protocol.Encodable<$kafka_protocol.Infer<Q>>, { retryForMs }?: {
        retryForMs?: number;
    }): Promise<$kafka_protocol.Infer<R>>;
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
export interface ClusterInfo {
    clusterId: string | null;
    controllerId: number;
    brokers: (BrokerInfo & {
        id: number;
    })[];
}
export interface ClusterOptions {
    bootstrapServers: string | readonly string[];
    rebootstrap?: (() => readonly string[] | Promise<readonly string[]>) | undefined;
    clientId?: string;
    tls?: $node_tls.ConnectionOptions | boolean | undefined;
    sasl?: $kafka_protocol.Sasl | GssapiSasl | SaslMechanism | undefined;
    logger?: Logger | false | undefined;
    connectTimeoutMs?: number;
    requestTimeoutMs?: number;
    retryForMs?: number;
    metadataMaxAgeMs?: number;
    connectionsMaxIdleMs?: number;
    openSocket?: ((broker: {
        host: string;
        port: number;
    }) => Promise<$node_net.Socket>) | undefined;
    codecs?: Codecs | undefined;
    onRequest?: ((request: SentRequest) => void) | undefined;
    network?: $platform.Network;
    clock?: $platform.Clock;
    random?: $platform.Random;
}
export interface Codec {
    compress(records: Buffer): Buffer | Promise<Buffer>;
    decompress(compressed: Buffer): Buffer | Promise<Buffer>;
}
export type Codecs = {
    readonly [Type in Exclude<Compression, 'none'>]?: Codec | undefined;
};
export interface CommitOutcome extends GroupEvent {
    offsets: readonly PartitionOffset[];
    error: Error | null;
}
export type Compression = (typeof $kafka_protocol.compressionTypes)[number];
export interface ConfigEntry extends ConfigValue {
    value: string | null;
    isOwn: boolean;
    isReadOnly: boolean;
    isSecret: boolean;
    about: string;
    synonyms: ConfigValue[];
}
export interface ConfigResource {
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
export interface ConnectionSettings extends Pick<ClusterOptions, 'openSocket' | 'onRequest'> {
    clientId: string;
    connectTimeoutMs: number;
    maxIdleMs: number;
    tls?: $node_tls.ConnectionOptions | true | undefined;
    sasl?: $kafka_protocol.Sasl | SaslMechanism | undefined;
    network: $platform.Network;
    clock: $platform.Clock;
}
export type ConsumerEvent = {
    type: 'joined';
    membership: Membership;
    leaderId: string;
    assignor: string;
    partitions: readonly $kafka_protocol.TopicPartition[];
} | {
    type: 'rebalancing' | 'heartbeat';
    membership: Membership;
} | {
    type: 'fetching';
    brokerId: number;
}
 | {
    type: 'fetched';
    brokerId: number;
    partitions: number;
    durationMs: number;
}
 | {
    type: 'skipped';
    topic: string;
    partition: number;
    offset: number;
    nextOffset: number;
    endOffset: number;
};
export interface ConsumerLagRecord {
    ts: number;
    cluster: string;
    group: string;
    members: number;
    lag: number;
}
export type Content = string | Uint8Array | null;
export interface CreateOptions {
    mustBeNew?: boolean;
    awaitsLeaders?: boolean;
    validateOnly?: boolean;
}
export interface CustomAssignor {
    readonly name: string;
    subscribe(topics: readonly string[]): Buffer | Promise<Buffer>;
    assign(members: readonly {
        memberId: string;
        subscription: Buffer;
    }[]): Promise<readonly {
        memberId: string;
        assignment: Buffer;
    }[]>;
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
export interface DeadLetter extends GroupEvent, $kafka_protocol.TopicPartition {
    offset: number;
    deadLetterTopic: string;
    error: Error;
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
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;
export interface Election extends $kafka_protocol.TopicPartition {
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
export interface FetchOptions {
    fetchMinBytes?: number;
    fetchMaxWaitMs?: number;
    fetchMaxBytes?: number;
    maxPartitionFetchBytes?: number;
}
export interface FetchRequest {
    readonly url: string;
    readonly method: 'GET' | 'POST';
    readonly headers: Readonly<Record<string, string>>;
    readonly body?: string;
    readonly ca?: string | undefined;
}
export type FieldValue<F, Namespace extends string> = F extends {
    type: infer Type;
} ? AvroValue<Type, Namespace> : unknown;
export interface Format<T> extends WriteFormat<T> {
    readonly deserialize: (bytes: Buffer, start: number, end: number) => T;
    readonly prepareDeserialize?: (bytes: Buffer, start: number, end: number) => Promise<void> | undefined;
    readonly forState?: (applicationId: string) => Format<T>;
}
export type FullName<Name extends string, Namespace extends string> = Name extends `${string}.${string}` ? Name : Namespace extends '' ? Name : `${Namespace}.${Name}`;
export declare class GroupConsumer<K = Buffer, V = Buffer> implements AsyncDisposable {
    constructor(cluster: Cluster, options: GroupConsumerOptions | WithTopics<GroupConsumerOptions, K, V>);
    eachRecord(process: (record: ReceivedRecord<K, V>, attempt: Attempt) => unknown, options?: ProcessingOptions): Promise<void>;
    eachBatch(process: (records: ReceivedRecord<K, V>[], attempt: BatchAttempt) => unknown, options?: ProcessingOptions): Promise<void>;
    poll(timeoutMs: number): Promise<ReceivedRecord<K, V>[]>;
    [Symbol.asyncIterator](): AsyncGenerator<ReceivedRecord<K, V>, void, void>;
    commit(offsets?: readonly PartitionOffset[]): Promise<void>;
    get lostPartitions(): readonly $kafka_protocol.TopicPartition[];
    get groupMetadata(): Membership | null;
    get health(): Health;
    get lag(): PartitionLag[];
    giveBack(records: readonly ReceivedRecord<unknown, unknown>[]): void;
    get assignment(): $kafka_protocol.TopicPartition[];
    pause(partitions?: readonly $kafka_protocol.TopicPartition[]): void;
    resume(partitions?: readonly $kafka_protocol.TopicPartition[]): void;
    seek(position: PartitionOffset): void;
    close(options?: CloseOptions): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface GroupConsumerOptions extends GroupMemberOptions, FetchOptions {
    topics: readonly (string | RegExp)[];
    startAt?: 'earliest' | 'latest';
    startAtByTopic?: ReadonlyMap<string, 'earliest' | 'latest'>;
    isReadCommitted?: boolean;
    commits?: boolean;
    commitIntervalMs?: number;
    maxRecords?: number;
    maxPollIntervalMs?: number;
    rackId?: string;
    assignor?: AssignorName;
    assignors?: readonly (AssignorName | CustomAssignor)[];
    protocol?: 'classic' | 'consumer';
    onAssigned?: (partitions: readonly $kafka_protocol.TopicPartition[]) => void;
    onRevoked?: (partitions: readonly $kafka_protocol.TopicPartition[]) => void | Promise<void>;
    onLost?: (partitions: readonly $kafka_protocol.TopicPartition[]) => void;
    onEvent?: (event: ConsumerEvent) => void;
    onLateStart?: (partition: $kafka_protocol.TopicPartition, offset: number) => void;
    endsAtRefusal?: boolean;
}
export interface GroupEvent {
    clientId: string;
    groupId: string;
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
export interface GroupMemberInfo {
    memberId: string;
    instanceId: string | null;
    clientId: string;
    host: string;
    partitions: readonly $kafka_protocol.TopicPartition[];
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
export type GroupType = 'classic' | 'consumer' | 'share';
export interface GssapiSasl extends $platform.KerberosOptions {
    readonly mechanism: 'GSSAPI';
}
export type Header = readonly [name: string, value: Buffer | null];
export interface Health {
    readonly isAlive: boolean;
    readonly isReady: boolean;
    readonly reason: string | null;
}
export interface Holding {
    owned: readonly $kafka_protocol.TopicPartition[];
    generationId: number;
}
export interface Identity {
    readonly producerId: number;
    readonly producerEpoch: number;
}
export type IsAmbiguous<Branches, Seen = never> = Branches extends readonly [infer First, ...infer Rest] ? [Extract<JavaScriptKind<TypeName<First>>, Seen>] extends [never] ? IsAmbiguous<Rest, Seen | JavaScriptKind<TypeName<First>>> : true : false;
export type JavaScriptKind<Name> = Name extends 'int' | 'long' | 'float' | 'double' ? 'number' : Name extends 'string' | 'enum' ? 'string' : Name extends 'bytes' | 'fixed' ? 'buffer' : Name extends 'record' | 'error' | 'map' ? 'object' : Name;
export interface Job<K = Buffer, V = Buffer> extends ReceivedRecord<K, V> {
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
    retryBackoffMs?: number;
    deadLetters?: string;
}
export declare class JobQueue<K = Buffer, V = Buffer> implements AsyncDisposable {
    constructor(cluster: Cluster, options: JobQueueOptions | WithTopics<JobQueueOptions, K, V>);
    get health(): Health;
    eachJob(process: (job: Job<K, V>) => unknown, options?: JobOptions): Promise<void>;
    [Symbol.asyncIterator](): AsyncGenerator<Job<K, V>, void, void>;
    close(options?: CloseOptions): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface JobQueueOptions {
    groupId: string;
    topics: readonly (string | RegExp)[];
    startAt?: 'earliest' | 'latest';
    rackId?: string;
    maxJobMs?: number;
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
export interface KafkaMetricsRecord {
    ts: number;
    cluster: string;
    brokers: BrokerSample[];
    topics: number;
    partitions: number;
    written: number;
    offline: Trouble;
    underReplicated: Trouble;
    underMinIsr: Trouble;
}
export type Kind = keyof typeof words;
export type Labels = Record<string, string | number>;
export interface LagReport extends GroupEvent {
    partitions: readonly PartitionLag[];
}
export type Lane = 'control' | 'admin' | 'fetch' | 'produce' | `${'fetch' | 'join' | 'jobs'} ${string}`;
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
export interface LogRecord {
    ts: number;
    server: string;
    myid: number | null;
    cluster: string;
    level: string;
    thread: string;
    class: string;
    line: number;
    message: string;
    stack?: string;
    template: string;
    params: string[];
    source: {
        kind: 'file';
        file: string;
        offset: number;
        line?: number;
    };
    truncated?: true;
    guessed?: true;
}
export interface Logger {
    warn(message: string): void;
    info?(message: string): void;
    debug?(message: string): void;
}
export interface Membership {
    groupId: string;
    generationId: number;
    memberId: string;
    groupInstanceId: string | null;
}
export type MetricClass<Metric> = new (config: {
    name: string;
    help: string;
    labelNames: string[];
    registers: never[];
}) => Metric;
export interface MetricsRecord {
    ts: number;
    server: string;
    cluster: string;
    role: ServerRole;
    values: Record<string, number>;
    disk?: {
        totalBytes: number;
        freeBytes: number;
    };
    version?: string;
    settings?: ServerSettings;
    scrapeMs: number;
    error?: string;
}
export type NamespaceOf<S, Outer extends string> = S extends {
    name: `${infer First}.${infer Rest}`;
} ? Qualifier<First, Rest> : S extends {
    namespace: infer Own extends string;
} ? Own : Outer;
export interface NewTopic {
    name: string;
    partitions: number;
    replicationFactor?: number;
    replicas?: Replicas;
    configs?: Readonly<Record<string, string>>;
}
export type NewTopicInput = Omit<NewTopic, 'partitions'> & {
    partitions?: number;
};
export declare class NonRetriableError extends Error {
    name: string;
}
export type ObjectValue<Properties, Required> = {
    [Name in keyof Properties as Name extends Required ? Name : never]: JsonSchemaValue<Properties[Name]>;
} & {
    [Name in keyof Properties as Name extends Required ? never : Name]?: JsonSchemaValue<Properties[Name]>;
};
export type OffsetSpec = keyof typeof specialTimes | number;
export type OneEach<Ids extends readonly string[], Result> = {
    -readonly [I in keyof Ids]: Result;
};
export type OneOrMany<T> = T | readonly T[];
export interface OngoingReassignment extends $kafka_protocol.TopicPartition {
    replicas: number[];
    adding: number[];
    removing: number[];
}
export interface OpenTelemetryApi {
    readonly context: {
        active(): object;
        with(context: object, run: () => unknown): unknown;
    };
    readonly propagation: {
        inject(context: object, carrier: Record<string, string>): void;
        extract(context: object, carrier: Record<string, string>): object;
    };
    readonly trace: {
        getTracer(name: string): {
            startSpan(name: string, options: {
                kind?: number;
                attributes?: Attributes;
                links?: {
                    context: SpanContext;
                }[];
            }, context?: object): Span;
        };
        setSpan(context: object, span: Span): object;
        getSpanContext(context: object): SpanContext | undefined;
    };
    readonly ROOT_CONTEXT: object;
    readonly SpanKind: {
        readonly PRODUCER: number;
        readonly CONSUMER: number;
    };
    readonly SpanStatusCode: {
        readonly ERROR: number;
    };
}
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
export interface PartitionLag extends $kafka_protocol.TopicPartition {
    offset: number;
    endOffset: number;
    lag: number;
}
export interface PartitionOffset extends $kafka_protocol.TopicPartition {
    offset: number;
    metadata?: string;
}
export interface PartitionReassignment extends $kafka_protocol.TopicPartition {
    replicas: readonly number[] | null;
}
export interface PartitionResult extends $kafka_protocol.TopicPartition {
    baseOffset: number;
    logAppendTimeMs: number;
    logStartOffset: number;
}
export type Partitioner = (record: OutgoingRecord, partitions: readonly PartitionInfo[]) => number | undefined;
export declare class PartitionsError extends ServerError {
    name: string;
    readonly refusals: readonly Refusal[];
    constructor(refusals: readonly Refusal[]);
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
export interface ProcessTrace extends GroupEvent {
    records: readonly ReceivedRecord[];
    failures: number;
    run: () => unknown;
}
export interface ProcessingOptions {
    orderBy?: 'partition' | 'key';
    concurrency?: number;
    retries?: number;
    retryBackoffMs?: number;
    deadLetters?: string;
    circuitBreaker?: boolean | {
        healthCheck?: () => unknown;
        maxPause?: Duration;
        isOutage?: (error: unknown) => boolean;
    };
    exactlyOnce?: TransactionalProducer;
}
export declare class Producer implements AsyncDisposable {
    protected readonly cluster: Cluster;
    protected readonly options: SenderOptions;
    constructor(cluster: Cluster, options?: ProducerOptions, terms?: Terms);
    get bufferedBytes(): number;
    ready(): Promise<void>;
    add(topic: string, partition: number, key: Content, value: Content, timestampMs: number, headers?: readonly OutgoingHeader[]): void;
    protected accepted: number;
    send(records: OneOrMany<RecordInput<OutgoingRecord>>): Promise<void>;
    send<K = never, V = never>(records: RecordsInput<K, V>): Promise<void>;
    produce<K = never, V = never>(records: RecordsInput<K, V>): Promise<RecordMetadata[]>;
    sendBatch(records: readonly RecordInput<OutgoingRecord>[], { compression }?: {
        compression?: Compression;
    }): Promise<PartitionResult[]>;
    lastOffsetOf(topic: string, partition: number): number | null;
    flush(): Promise<void>;
    protected placed(): Promise<Error | null>;
    close(options?: CloseOptions): Promise<void>;
    stop(): void;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface ProducerInfo extends $kafka_protocol.TopicPartition {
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
    lingerMs?: number;
    maxBufferedBytes?: number;
    maxRequestBytes?: number;
    partitioner?: keyof typeof hashPartitioners | Partitioner;
}
export interface PromClient {
    readonly register: Registry;
    readonly Counter: MetricClass<{
        inc(labels: Labels, value?: number): void;
    }>;
    readonly Gauge: MetricClass<{
        set(labels: Labels, value: number): void;
        remove(labels: Labels): void;
    }>;
    readonly Histogram: MetricClass<{
        startTimer(labels: Labels): (labels?: Labels) => number;
    }>;
}
export type Qualifier<Head extends string, Rest> = Rest extends `${infer Next}.${infer More}` ? Qualifier<`${Head}.${Next}`, More> : Head;
export interface Quota {
    entity: QuotaEntity;
    limits: Record<string, number>;
}
export type QuotaEntity = {
    readonly [type in 'user' | 'client-id' | 'ip']?: string | null;
};
export interface RaisedAlert {
    name: string;
    labels?: Readonly<Record<string, string>> | undefined;
    severity: Severity;
    summary: string;
    expiresInSeconds?: number | undefined;
    isResolved?: boolean | undefined;
}
export type ReadFormat<T> = Pick<Format<T>, 'name' | 'deserialize' | 'prepareDeserialize'>;
export interface ReadFrom {
    topic: string;
    last?: number;
    offsets?: ReadonlyMap<number, number>;
}
export interface ReadOptions extends FetchOptions {
    isReadCommitted?: boolean;
    signal?: AbortSignal;
    untilEnd?: boolean;
}
export interface ReadableTopic<K, V> {
    readonly name: string;
    readonly key: ReadFormat<K>;
    readonly value: ReadFormat<V>;
    readonly startAt?: 'earliest' | 'latest' | undefined;
}
export interface Rebalance extends GroupEvent {
    type: 'assigned' | 'revoked' | 'lost';
    partitions: readonly $kafka_protocol.TopicPartition[];
}
export interface ReceivedRecord<K = Buffer, V = Buffer> extends $kafka_protocol.TopicPartition {
    offset: number;
    timestampMs: number;
    timestampType: TimestampType;
    key: K | null;
    value: V | null;
    headers: readonly Header[];
}
export type RecordInput<R> = Omit<R, 'headers'> & {
    headers?: readonly OutgoingHeader[] | Readonly<Record<string, Content>>;
};
export interface RecordMetadata extends Omit<PartitionOffset, 'metadata'> {
    offset: number;
    timestampMs: number;
}
export interface RecordsConsumed extends GroupEvent, $kafka_protocol.TopicPartition {
    records: number;
}
export type RecordsInput<K, V> = OneOrMany<RecordInput<OutgoingRecord> | RecordInput<TypedRecord<K, V>>>;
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
export interface Registry {
    removeSingleMetric(name: string): void;
}
export declare class RegistryClient {
    constructor(url: string, options?: RegistryOptions);
    find(id: number, subject?: string): Promise<StoredSchema | null>;
    version(subject: string, version: number | 'latest'): Promise<StoredSchema | null>;
    subjects(): Promise<readonly string[]>;
    versions(subject: string): Promise<readonly number[] | null>;
    compatibility(subject: string): Promise<string>;
    setCompatibility(subject: string, level: string): Promise<void>;
    deleteSubject(subject: string): Promise<readonly number[] | null>;
    check(subject: string, schema: SchemaWithReferences): Promise<readonly string[]>;
    register(subject: string, schema: SchemaWithReferences): Promise<number>;
}
export interface RegistryOptions {
    readonly headers?: Readonly<Record<string, string>>;
    readonly ca?: string | undefined;
}
export type Replicas = readonly (readonly number[])[];
export interface RequestOptions {
    lane?: Lane | undefined;
    timeoutMs?: number | undefined;
    versions?: VersionRange | undefined;
}
export declare class RequestTimeoutError extends ConnectionError {
}
export interface RequestTrace {
    clientId: string;
    broker: string;
    api: string;
}
export interface SaslMechanism {
    mechanism: string;
    authenticate(exchange: (message: Buffer) => Promise<Buffer>, broker: {
        host: string;
        port: number;
    }): Promise<void>;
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
    find(id: number, subject?: string): string;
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
export interface SenderOptions {
    compression: (typeof $kafka_protocol.compressionTypes)[number];
    acks: 'all' | 1 | 0;
    isIdempotent: boolean;
    deliveryTimeoutMs: number;
    lingerMs: number;
    maxBufferedBytes: number | null;
    maxRequestBytes: number;
}
export interface SentRequest {
    broker: string;
    api: string;
    apiKey: number;
    apiVersion: number;
    correlationId: number;
    responseBytes: Promise<number>;
}
export declare class ServerError extends KafkaError {
    name: string;
    readonly code: number;
    readonly detail: string | null;
    constructor(code: number, what: string, detail?: string | null);
}
export type ServerRole = 'leader' | 'follower' | 'observer' | 'standalone' | 'read-only' | 'looking' | 'down';
export interface ServerSettings {
    tickTime: number;
    voters: number[];
    dataDir?: string | undefined;
    dataLogDir?: string | undefined;
    observers?: number[] | undefined;
    maxClientCnxns?: number | undefined;
}
export type Severity = 'info' | 'warning' | 'critical';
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
        partitions: $kafka_protocol.TopicPartition[];
    }[];
}
export interface ShareGroupProgress extends $kafka_protocol.TopicPartition {
    offset: number;
    lag: number | null;
    leaderEpoch: number;
}
export interface Span {
    recordException(error: Error): void;
    setAttribute(name: string, value: string): unknown;
    setStatus(status: {
        code: number;
        message: string;
    }): unknown;
    end(): void;
}
export interface SpanContext {
    traceId: string;
    spanId: string;
    traceFlags: number;
}
export interface StoredReplica extends $kafka_protocol.TopicPartition {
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
    isPrepared(partition: $kafka_protocol.TopicPartition): boolean;
    prepare(partitions: readonly $kafka_protocol.TopicPartition[], identity: Identity): Promise<void>;
}
export type TimeOf<K, V> = (value: V, key: K, writtenMs: number) => number;
export type TimestampType = 'CreateTime' | 'LogAppendTime';
export interface Topic<K, V> {
    readonly name: string;
    readonly key: Format<K>;
    readonly value: Format<V>;
    readonly timeOf?: TimeOf<K, V> | undefined;
    readonly startAt?: 'earliest' | 'latest' | undefined;
}
export interface TopicInfo {
    name: string;
    topicId: string;
    isInternal: boolean;
    partitions: PartitionInfo[];
}
export interface TopicOptions<K, V> {
    key?: Format<K>;
    value: Format<V>;
    timeOf?: TimeOf<K, V>;
    startAt?: 'earliest' | 'latest';
}
export type Transaction = Pick<TransactionalProducer, 'send' | 'produce' | 'sendOffsets'>;
export interface TransactionInfo extends ListedTransaction {
    producerEpoch: number;
    timeoutMs: number;
    startedMs: number | null;
    partitions: $kafka_protocol.TopicPartition[];
}
export interface TransactionOptions extends ProducerOptions {
    transactionalId: string;
    transactionTimeoutMs?: number;
}
export declare class TransactionalProducer extends Producer {
    constructor(cluster: Cluster, options: TransactionOptions);
    start(): Promise<void>;
    transaction<T>(work: (transaction: Transaction) => T | PromiseLike<T>): Promise<T>;
    send(records: OneOrMany<RecordInput<OutgoingRecord>>): Promise<void>;
    send<K = never, V = never>(records: RecordsInput<K, V>): Promise<void>;
    produce<K = never, V = never>(records: RecordsInput<K, V>): Promise<RecordMetadata[]>;
    sendBatch(records: readonly RecordInput<OutgoingRecord>[], options?: {
        compression?: Compression;
    }): Promise<PartitionResult[]>;
    add(topic: string, partition: number, key: Content, value: Content, timestampMs: number, headers?: readonly OutgoingHeader[]): void;
    sendOffsets(offsets: readonly PartitionOffset[], member: Membership | {
        groupId: string;
    }): Promise<void>;
    commit(): Promise<void>;
    abort(): Promise<void>;
    close(options?: CloseOptions): Promise<void>;
}
export interface Trouble {
    count: number;
    names: string[];
}
export type TypeName<S> = S extends {
    type: infer Name;
} ? Name : S;
export interface TypedRecord<K, V> extends Omit<OutgoingRecord, 'topic' | 'key' | 'value'> {
    topic: WritableTopic<K, V>;
    key?: NoInfer<K> | null;
    value: NoInfer<V> | null;
}
export type UnionValue<Branches extends readonly unknown[], Namespace extends string> = number extends Branches['length'] ? AvroValue<Branches[number], Namespace> : IsAmbiguous<Branches> extends true ? Wrapped<Branches[number], Namespace> : AvroValue<Branches[number], Namespace>;
export type VersionRange = readonly [number, number];
export type WithTopics<Options, K, V> = Omit<Options, 'topics'> & {
    topics: readonly ReadableTopic<K, V>[];
};
export type Word<K extends Kind> = Exclude<keyof (typeof words)[K], 'ANY' | 'MATCH'>;
export type Wrapped<Branch, Namespace extends string> = Branch extends unknown ? TypeName<Branch> extends 'null' ? null : {
    [Name in BranchName<Branch, Namespace>]: AvroValue<Branch, Namespace>;
} : never;
export interface WritableTopic<K, V> {
    readonly name: string;
    readonly key: WriteFormat<K>;
    readonly value: WriteFormat<V>;
}
export interface WriteFormat<T> {
    readonly name: string;
    readonly serialize: (value: T) => Uint8Array;
    readonly prepareSerialize?: () => Promise<void> | undefined;
    readonly placedBy?: (key: T) => Uint8Array;
}
export declare const alerts: Topic<string, AlertRecord>;
export declare const alertsHistory: Topic<string, AlertRecord>;
export declare function announceRegistry(url: string, answer: LocalAnswer): () => void;
export declare const assignors: {
    readonly range: Assignor;
    readonly 'cooperative-sticky': Assignor;
    readonly roundrobin: Assignor;
    readonly RoundRobinAssigner: {
        readonly isCooperative: boolean;
        readonly assign: (members: ReadonlyMap<string, Candidate>, partitionCounts: ReadonlyMap<string, number>) => Map<string, $kafka_protocol.TopicPartition[]>;
        readonly name: 'RoundRobinAssigner';
    };
};
export declare function avro<T = never, const S extends AvroSchema | undefined = AvroSchema | undefined>(registry: SchemaRegistry, subject: string, schema?: S): Format<[T] extends [never] ? AvroValue<S> : T>;
export declare const bytes: Format<Uint8Array>;
export declare const consumerLag: Topic<string, ConsumerLagRecord | null>;
export declare const consumerProtocol: {
    readonly encodeSubscription: ({ topics, userData }: Subscription, version?: number) => Buffer;
    readonly encodeAssignment: (assignment: Assignment, version?: number) => Buffer;
    readonly decodeSubscription: (bytes: Buffer) => Subscription & {
        version: number;
    };
    readonly decodeAssignment: (bytes: Buffer) => Assignment & {
        version: number;
    };
};
export declare const float64: Format<number>;
export declare const hashPartitioners: {
    readonly murmur2: typeof partitionOf;
    readonly consistent_random: (key: Uint8Array, count: number) => number | null;
};
export declare function instrumentWithOpenTelemetry(api: OpenTelemetryApi): Disposable;
export declare function instrumentWithPrometheus(prom: PromClient, registry?: Registry): Disposable;
export declare const int32: Format<number>;
export declare const int64: Format<number>;
export declare function json<T>(schema?: Schema<T>): Format<T>;
export declare function jsonSchema<T = never, const S extends object = object>(registry: SchemaRegistry, subject: string, schema: S): Format<[T] extends [never] ? (S extends Schema<infer Output> ? Output : JsonSchemaValue<S>) : T>;
export declare const kafkaLogs: Topic<string, LogRecord>;
export declare const kafkaMetrics: Topic<string, KafkaMetricsRecord>;
export declare function partitionOf(key: Uint8Array, partitionCount: number): number;
export declare function protobuf<D extends $_bufbuild_protobuf.DescMessage>(registry: SchemaRegistry, subject: string, message: D): Format<$_bufbuild_protobuf.MessageShape<D>>;
export declare const raisedAlerts: Topic<string, RaisedAlert>;
export declare function readTopics<K = Buffer, V = Buffer>(cluster: Cluster, from: readonly ReadFrom[] | readonly (Omit<ReadFrom, 'topic'> & {
    topic: ReadableTopic<K, V>;
})[], options?: ReadOptions): AsyncGenerator<ReceivedRecord<NoInfer<K>, NoInfer<V>>[]>;
export declare function schemaRegistry(url: string, options?: RegistryOptions): SchemaRegistry;
export declare function schemasInMemory(): SchemaRegistry;
export declare const sources: readonly ['UNKNOWN', 'DYNAMIC_TOPIC_CONFIG', 'DYNAMIC_BROKER_CONFIG', 'DYNAMIC_DEFAULT_BROKER_CONFIG', 'STATIC_BROKER_CONFIG', 'DEFAULT_CONFIG', 'DYNAMIC_BROKER_LOGGER_CONFIG', 'DYNAMIC_CLIENT_METRICS_CONFIG', 'DYNAMIC_GROUP_CONFIG'];
export declare const specialTimes: {
    readonly latest: -1;
    readonly earliest: -2;
    readonly maxTimestamp: -3;
    readonly earliestLocal: -4;
    readonly latestTiered: -5;
};
export declare const text: Format<string>;
export declare function topic<V>(name: string, options: TopicOptions<string, V> & {
    key?: never;
}): Topic<string, V>;
export declare function topic<K, V>(name: string, options: TopicOptions<K, V> & {
    key: Format<K>;
}): Topic<K, V>;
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
export declare const zookeeperAudit: Topic<string, AuditRecord>;
export declare const zookeeperClients: Topic<string, ClientRecord>;
export declare const zookeeperLogs: Topic<string, LogRecord>;
export declare const zookeeperMetrics: Topic<string, MetricsRecord>;
