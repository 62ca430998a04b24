import * as $node_net from 'node:net';
import * as $node_tls from 'node:tls';
export type Acl = {
    principal: string;
    host: string;
    operation: AclOperationTypes;
    permissionType: AclPermissionTypes;
};
export type AclEntry = Acl & AclResource;
export type AclFilter = Partial<AclEntry> & Omit<AclEntry, 'resourceName' | 'principal' | 'host'>;
export declare const AclOperationTypes: {
    readonly UNKNOWN: 0;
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
};
export type AclOperationTypes = ValueOf<typeof AclOperationTypes>;
export declare const AclPermissionTypes: {
    readonly UNKNOWN: 0;
    readonly ANY: 1;
    readonly DENY: 2;
    readonly ALLOW: 3;
};
export type AclPermissionTypes = ValueOf<typeof AclPermissionTypes>;
export type AclResource = {
    resourceType: AclResourceTypes;
    resourceName: string;
    resourcePatternType: ResourcePatternTypes;
};
export declare const AclResourceTypes: {
    readonly UNKNOWN: 0;
    readonly ANY: 1;
    readonly TOPIC: 2;
    readonly GROUP: 3;
    readonly CLUSTER: 4;
    readonly TRANSACTIONAL_ID: 5;
    readonly DELEGATION_TOKEN: 6;
};
export type AclResourceTypes = ValueOf<typeof AclResourceTypes>;
export interface Admin extends Instrumented<AdminEvents> {
    connect(): Promise<void>;
    disconnect(): Promise<void>;
    logger(): Logger;
    describeCluster(): Promise<{
        clusterId: string;
        controller: number | null;
        brokers: {
            nodeId: number;
            host: string;
            port: number;
        }[];
    }>;
    listTopics(): Promise<string[]>;
    createTopics(options: {
        topics: ITopicConfig[];
        validateOnly?: boolean;
        waitForLeaders?: boolean;
    } & Timeout): Promise<boolean>;
    deleteTopics(options: {
        topics: string[];
    } & Timeout): Promise<void>;
    createPartitions(options: {
        topicPartitions: ITopicPartitionConfig[];
        validateOnly?: boolean;
    } & Timeout): Promise<boolean>;
    fetchTopicMetadata(options?: {
        topics: string[];
    }): Promise<{
        topics: ITopicMetadata[];
    }>;
    fetchTopicOffsets(topic: string): Promise<(SeekEntry & {
        high: string;
        low: string;
    })[]>;
    fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number): Promise<SeekEntry[]>;
    deleteTopicRecords(options: {
        topic: string;
        partitions: SeekEntry[];
    }): Promise<void>;
    listGroups(): Promise<{
        groups: GroupOverview[];
    }>;
    describeGroups(groupIds: string[]): Promise<GroupDescriptions>;
    deleteGroups(groupIds: string[]): Promise<DeleteGroupsResult[]>;
    fetchOffsets(options: {
        groupId: string;
        topics?: string[];
        resolveOffsets?: boolean;
    }): Promise<{
        topic: string;
        partitions: FetchOffsetsPartition[];
    }[]>;
    setOffsets(options: {
        groupId: string;
        topic: string;
        partitions: SeekEntry[];
    }): Promise<void>;
    resetOffsets(options: {
        groupId: string;
        topic: string;
        earliest?: boolean;
    }): Promise<void>;
    describeConfigs(options: {
        resources: ResourceConfigQuery[];
        includeSynonyms?: boolean;
    }): Promise<DescribeConfigResponse>;
    alterConfigs(options: {
        resources: IResourceConfig[];
        validateOnly?: boolean;
    }): Promise<Untyped>;
    createAcls(options: {
        acl: AclEntry[];
    }): Promise<boolean>;
    describeAcls(filter: AclFilter): Promise<DescribeAclResponse>;
    deleteAcls(options: {
        filters: AclFilter[];
    }): Promise<DeleteAclResponse>;
    alterPartitionReassignments(options: {
        topics: PartitionReassignment[];
    } & Timeout): Promise<void>;
    listPartitionReassignments(options: {
        topics?: TopicPartitions[];
    } & Timeout): Promise<ListPartitionReassignmentsResponse>;
}
export interface AdminConfig {
    retry?: RetryOptions;
}
export type AdminEvents = typeof adminEvents;
export type Assigner = {
    name: string;
    version: number;
    protocol(subscription: {
        topics: string[];
    }): GroupState;
    assign(group: {
        members: GroupMember[];
        topics: string[];
    }): Promise<GroupMemberAssignment[]>;
};
export declare const AssignerProtocol: {
    MemberMetadata: ISerializer<MemberMetadata>;
    MemberAssignment: ISerializer<MemberAssignment>;
};
export type Assignment = {
    [topic: string]: number[];
};
export interface AuthenticationProviderArgs {
    host: string;
    port: number;
    logger: Logger;
    saslAuthenticate: <Result>(args: SaslAuthenticateArgs<Result>) => Promise<Result | void>;
}
export interface Authenticator {
    authenticate: () => Promise<void>;
}
export type Batch = TopicPartition & {
    highWatermark: string;
    messages: KafkaMessage[];
    isEmpty(): boolean;
    firstOffset(): string | null;
    lastOffset(): string;
    offsetLag(): string;
    offsetLagLow(): string;
};
export type BatchProgress = Record<'topic' | 'highWatermark' | 'offsetLag' | 'offsetLagLow' | 'firstOffset' | 'lastOffset', string> & Record<'partition' | 'batchSize', number>;
export interface BrokerMetadata {
    brokers: {
        nodeId: number;
        host: string;
        port: number;
        rack?: string;
    }[];
    topicMetadata: {
        topic: string;
        topicErrorCode: number;
        partitionMetadata: PartitionMetadata[];
    }[];
}
export type BrokersFunction = () => string[] | Promise<string[]>;
export interface Cluster {
    findTopicPartitionMetadata(topic: string): PartitionMetadata[];
    findLeaderForPartitions(topic: string, partitions: number[]): {
        [leader: string]: number[];
    };
    findGroupCoordinatorMetadata(group: {
        groupId: string;
    }): Promise<CoordinatorMetadata>;
    fetchTopicsOffset(topics: {
        topic: string;
        partitions: {
            partition: number;
        }[];
        fromBeginning?: boolean;
        fromTimestamp?: number;
    }[]): Promise<TopicOffsets[]>;
    addTargetTopic(topic: string): Promise<void>;
    addMultipleTargetTopics(topics: string[]): Promise<void>;
    refreshMetadata(): Promise<void>;
    refreshMetadataIfNecessary(): Promise<void>;
    metadata(): Promise<BrokerMetadata>;
    getNodeIds(): number[];
    isConnected(): boolean;
}
export type CodecType = Exclude<CompressionTypes, 0>;
export declare const CompressionCodecs: Record<CodecType, () => Untyped>;
export declare const CompressionTypes: {
    readonly None: 0;
    readonly GZIP: 1;
    readonly Snappy: 2;
    readonly LZ4: 3;
    readonly ZSTD: 4;
};
export type CompressionTypes = ValueOf<typeof CompressionTypes>;
export type ConfigEntries = ConfigSynonyms & Record<'isDefault' | 'isSensitive' | 'readOnly', boolean> & {
    configSynonyms: ConfigSynonyms[];
};
export declare const ConfigResourceTypes: {
    readonly UNKNOWN: 0;
    readonly TOPIC: 2;
    readonly BROKER: 4;
    readonly BROKER_LOGGER: 8;
};
export type ConfigResourceTypes = ValueOf<typeof ConfigResourceTypes>;
export declare const ConfigSource: {
    readonly UNKNOWN: 0;
    readonly TOPIC_CONFIG: 1;
    readonly DYNAMIC_BROKER_CONFIG: 2;
    readonly DYNAMIC_DEFAULT_BROKER_CONFIG: 3;
    readonly STATIC_BROKER_CONFIG: 4;
    readonly DEFAULT_CONFIG: 5;
    readonly DYNAMIC_BROKER_LOGGER_CONFIG: 6;
};
export type ConfigSource = ValueOf<typeof ConfigSource>;
export type ConfigSynonyms = {
    configName: string;
    configValue: string;
    configSource: ConfigSource;
};
export type ConnectEvent = EventOf<'CONNECT'>;
export interface Consumer extends Instrumented<ConsumerEvents> {
    connect(): Promise<void>;
    disconnect(): Promise<void>;
    subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void>;
    run(config?: ConsumerRunConfig): Promise<void>;
    stop(): Promise<void>;
    commitOffsets(offsets: TopicPartitionOffsetAndMetadata[]): Promise<void>;
    seek(position: TopicPartitionOffset): void;
    pause(topics: PausedTopic[]): void;
    resume(topics: PausedTopic[]): void;
    paused(): TopicPartitions[];
    describeGroup(): Promise<GroupDescription>;
    logger(): Logger;
}
export type ConsumerCommitOffsetsEvent = EventOf<'COMMIT_OFFSETS'>;
export interface ConsumerConfig {
    groupId: string;
    partitionAssigners?: PartitionAssigner[];
    sessionTimeout?: number;
    rebalanceTimeout?: number;
    heartbeatInterval?: number;
    minBytes?: number;
    maxBytes?: number;
    maxBytesPerPartition?: number;
    maxWaitTimeInMs?: number;
    readUncommitted?: boolean;
    allowAutoTopicCreation?: boolean;
    rackId?: string;
    metadataMaxAge?: number;
    retry?: RetryOptions;
    maxInFlightRequests?: number;
}
export type ConsumerCrashEvent = EventOf<'CRASH'>;
export type ConsumerEachBatchPayload = EachBatchPayload;
export type ConsumerEachMessagePayload = EachMessagePayload;
export type ConsumerEndBatchProcessEvent = EventOf<'END_BATCH_PROCESS'>;
export type ConsumerEvents = typeof consumerEvents;
export type ConsumerFetchEvent = EventOf<'FETCH'>;
export type ConsumerFetchStartEvent = EventOf<'FETCH_START'>;
export type ConsumerGroupJoinEvent = EventOf<'GROUP_JOIN'>;
export type ConsumerGroupState = 'Unknown' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Empty';
export type ConsumerHeartbeatEvent = EventOf<'HEARTBEAT'>;
export type ConsumerRebalancingEvent = EventOf<'REBALANCING'>;
export type ConsumerReceivedUnsubcribedTopicsEvent = EventOf<'RECEIVED_UNSUBSCRIBED_TOPICS'>;
export type ConsumerRunConfig = {
    eachMessage?: EachMessageHandler;
    eachBatch?: EachBatchHandler;
    eachBatchAutoResolve?: boolean;
    autoCommit?: boolean;
    autoCommitInterval?: number | null;
    autoCommitThreshold?: number | null;
    partitionsConsumedConcurrently?: number;
};
export type ConsumerStartBatchProcessEvent = EventOf<'START_BATCH_PROCESS'>;
/** @deprecated */
export type ConsumerSubscribeTopic = {
    topic: string | RegExp;
    fromBeginning?: boolean;
};
export type ConsumerSubscribeTopics = {
    topics: (string | RegExp)[];
    fromBeginning?: boolean;
};
export interface Controls {
    heartbeat(): Promise<void>;
    pause(): () => void;
}
export interface CoordinatorMetadata {
    errorCode: number;
    coordinator: {
        nodeId: number;
        host: string;
        port: number;
    };
}
export type DefaultPartitioner = ICustomPartitioner;
export type DeleteAclFilterResponses = Outcome & {
    matchingAcls: MatchingAcl[];
};
export type DeleteAclResponse = {
    throttleTime: number;
    filterResponses: DeleteAclFilterResponses[];
};
export type DeleteGroupsResult = {
    groupId: string;
    errorCode?: number;
    error?: KafkaJSProtocolError;
};
export type DescribeAclResource = AclResource & {
    acls: Acl[];
};
export type DescribeAclResponse = Outcome & {
    throttleTime: number;
    resources: DescribeAclResource[];
};
export interface DescribeConfigResponse {
    throttleTime: number;
    resources: (Required<Outcome> & {
        resourceType: ConfigResourceTypes;
        resourceName: string;
        configEntries: ConfigEntries[];
    })[];
}
export type DisconnectEvent = EventOf<'DISCONNECT'>;
export type EachBatchHandler = (payload: EachBatchPayload) => Promise<void>;
export interface EachBatchPayload extends Controls {
    batch: Batch;
    resolveOffset(offset: string): void;
    commitOffsetsIfNecessary(offsets?: Offsets): Promise<void>;
    uncommittedOffsets(): Offsets;
    isRunning(): boolean;
    isStale(): boolean;
}
export type EachMessageHandler = (payload: EachMessagePayload) => Promise<void>;
export interface EachMessagePayload extends TopicPartition, Controls {
    message: KafkaMessage;
}
export type EventOf<Key extends keyof Payloads> = InstrumentationEvent<Payloads[Key]>;
export type FetchOffsetsPartition = PartitionOffset & {
    metadata: string | null;
};
export type GroupDescription = {
    groupId: string;
    state: ConsumerGroupState;
    protocolType: string;
    protocol: string;
    members: MemberDescription[];
};
export type GroupDescriptions = {
    groups: GroupDescription[];
};
export type GroupMember = {
    memberId: string;
    memberMetadata: Buffer;
};
export type GroupMemberAssignment = {
    memberId: string;
    memberAssignment: Buffer;
};
export type GroupOverview = {
    groupId: string;
    protocolType: string;
};
export type GroupState = {
    name: string;
    metadata: Buffer;
};
export type ICustomPartitioner = () => (args: PartitionerArgs) => number;
export interface IHeaders {
    [name: string]: Buffer | string | (Buffer | string)[] | undefined;
}
export interface IMemberAssignment {
    [topic: string]: number[];
}
export type IResourceConfig = {
    type: ConfigResourceTypes;
    name: string;
    configEntries: IResourceConfigEntry[];
};
export type IResourceConfigEntry = {
    name: string;
    value: string;
};
export interface ISerializer<T> {
    encode(value: T): Buffer;
    decode(bytes: Buffer): T | null;
}
export type ISocketFactory = (args: ISocketFactoryArgs) => $node_net.Socket;
export interface ISocketFactoryArgs {
    host: string;
    port: number;
    ssl: $node_tls.ConnectionOptions;
    onConnect: () => void;
}
export interface ITopicConfig {
    topic: string;
    numPartitions?: number;
    replicationFactor?: number;
    replicaAssignment?: ReplicaAssignment[];
    configEntries?: IResourceConfigEntry[];
}
export type ITopicMetadata = {
    name: string;
    partitions: PartitionMetadata[];
};
export type ITopicPartitionConfig = {
    topic: string;
    count: number;
    assignments?: number[][];
};
export interface InstrumentationEvent<Payload> {
    id: string;
    type: string;
    timestamp: number;
    payload: Payload;
}
export interface Instrumented<Events> {
    readonly events: Events;
    on<Name extends ValueOf<Events>>(name: Name, listener: (event: InstrumentationEvent<PayloadOf<Events, Name>>) => void): () => void;
    on(name: ValueOf<Events>, listener: (event: InstrumentationEvent<Untyped>) => void): () => void;
}
export declare class Kafka {
    constructor(config: KafkaConfig);
    producer(config?: ProducerConfig): Producer;
    consumer(config: ConsumerConfig): Consumer;
    admin(config?: AdminConfig): Admin;
    logger(): Logger;
}
export interface KafkaConfig {
    brokers: string[] | BrokersFunction;
    clientId?: string;
    ssl?: $node_tls.ConnectionOptions | boolean;
    sasl?: SASLOptions | Mechanism;
    connectionTimeout?: number;
    authenticationTimeout?: number;
    reauthenticationThreshold?: number;
    requestTimeout?: number;
    enforceRequestTimeout?: boolean;
    retry?: RetryOptions;
    socketFactory?: ISocketFactory;
    logLevel?: logLevel;
    logCreator?: logCreator;
}
export declare class KafkaJSAggregateError extends Error {
    name: string;
    readonly errors: (Error | string)[];
    constructor(problem: Problem, errors: (Error | string)[]);
}
export declare class KafkaJSAlterPartitionReassignmentsError extends KafkaJSProtocolError {
    name: string;
    readonly topic: string | undefined;
    readonly partition: number | undefined;
    constructor(problem: ProtocolProblem, topic?: string, partition?: number);
}
export declare class KafkaJSBrokerNotFound extends KafkaJSError {
    name: string;
}
export declare class KafkaJSConnectionClosedError extends KafkaJSConnectionError {
    name: string;
    readonly host: string;
    readonly port: number;
    constructor(problem?: Problem, details?: {
        host: string;
        port: number;
    });
}
export declare class KafkaJSConnectionError extends KafkaJSError {
    name: string;
    readonly broker: string;
    readonly code: string | undefined;
    constructor(problem?: Problem, details?: KafkaJSConnectionErrorMetadata);
}
export type KafkaJSConnectionErrorMetadata = {
    broker?: string | undefined;
    code?: string | undefined;
};
export declare class KafkaJSCreateTopicError extends KafkaJSProtocolError {
    name: string;
    readonly topic: string;
    constructor(problem: ProtocolProblem, topic: string);
}
export declare class KafkaJSDeleteGroupsError extends KafkaJSError {
    name: string;
    readonly groups: KafkaJSDeleteGroupsErrorGroups[];
    constructor(problem: Problem, groups?: KafkaJSDeleteGroupsErrorGroups[]);
}
export type KafkaJSDeleteGroupsErrorGroups = {
    groupId: string;
    errorCode: number;
    error: KafkaJSProtocolError;
};
export declare class KafkaJSDeleteTopicRecordsError extends KafkaJSError {
    name: string;
    readonly partitions: KafkaJSDeleteTopicRecordsErrorPartition[];
    constructor({ partitions }: KafkaJSDeleteTopicRecordsErrorTopic);
}
export type KafkaJSDeleteTopicRecordsErrorPartition = {
    partition: number;
    offset: string;
    error: KafkaJSError;
};
export type KafkaJSDeleteTopicRecordsErrorTopic = {
    topic?: string;
    partitions: KafkaJSDeleteTopicRecordsErrorPartition[];
};
export declare class KafkaJSError extends Error {
    name: string;
    readonly retriable: boolean;
    readonly cause?: Error;
    readonly helpUrl?: string;
    constructor(problem?: Problem, { retriable, cause }?: KafkaJSErrorMetadata);
}
export type KafkaJSErrorMetadata = {
    retriable?: boolean | undefined;
    cause?: Error | undefined;
};
export declare class KafkaJSFetcherRebalanceError extends Error {
    name: string;
}
export declare class KafkaJSGroupCoordinatorNotFound extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSInvalidLongError extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSInvalidVarIntError extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSInvariantViolation extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSLockTimeout extends KafkaJSTimeout {
    name: string;
}
export declare class KafkaJSMemberIdRequired extends KafkaJSProtocolError {
    name: string;
    readonly memberId: string;
    constructor(problem: ProtocolProblem, details?: {
        memberId: string;
    });
}
export declare class KafkaJSMetadataNotLoaded extends KafkaJSError {
    name: string;
}
export declare class KafkaJSNoBrokerAvailableError extends KafkaJSError {
    name: string;
}
export declare class KafkaJSNonRetriableError extends KafkaJSError {
    name: string;
    constructor(problem?: Problem, { cause }?: Pick<KafkaJSErrorMetadata, 'cause'>);
}
export declare class KafkaJSNotImplemented extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSNumberOfRetriesExceeded extends KafkaJSNonRetriableError {
    name: string;
    readonly stack: string;
    readonly retryCount: number;
    readonly retryTime: number;
    constructor(problem: Error | string, { retryCount, retryTime }?: KafkaJSNumberOfRetriesExceededMetadata);
}
export type KafkaJSNumberOfRetriesExceededMetadata = {
    retryCount: number;
    retryTime: number;
};
export declare class KafkaJSOffsetOutOfRange extends KafkaJSProtocolError {
    name: string;
    readonly topic: string;
    readonly partition: number;
    constructor(problem: ProtocolProblem, details?: KafkaJSOffsetOutOfRangeMetadata);
}
export type KafkaJSOffsetOutOfRangeMetadata = {
    topic: string;
    partition: number;
};
export declare class KafkaJSPartialMessageError extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSProtocolError extends KafkaJSError {
    name: string;
    readonly type: string;
    readonly code: number;
    constructor(problem: ProtocolProblem, { retriable, cause }?: KafkaJSErrorMetadata);
}
export declare class KafkaJSRequestTimeoutError extends KafkaJSError {
    name: string;
    readonly broker: string;
    readonly correlationId: number;
    readonly createdAt: number;
    readonly sentAt: number;
    readonly pendingDuration: number;
    constructor(problem?: Problem, details?: Partial<KafkaJSRequestTimeoutErrorMetadata>);
}
export type KafkaJSRequestTimeoutErrorMetadata = Record<'broker' | 'clientId', string> & Record<'correlationId' | 'createdAt' | 'sentAt' | 'pendingDuration', number>;
export declare class KafkaJSSASLAuthenticationError extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSServerDoesNotSupportApiKey extends KafkaJSNonRetriableError {
    name: string;
    readonly apiKey: number;
    readonly apiName: string;
    constructor(problem?: Problem, details?: KafkaJSServerDoesNotSupportApiKeyMetadata);
}
export type KafkaJSServerDoesNotSupportApiKeyMetadata = {
    apiKey: number;
    apiName: string;
};
export declare class KafkaJSStaleTopicMetadataAssignment extends KafkaJSError {
    name: string;
    readonly topic: string;
    readonly unknownPartitions: number;
    constructor(problem?: Problem, details?: KafkaJSStaleTopicMetadataAssignmentMetadata);
}
export type KafkaJSStaleTopicMetadataAssignmentMetadata = {
    topic: string;
    unknownPartitions: PartitionMetadata[];
};
export declare class KafkaJSTimeout extends KafkaJSNonRetriableError {
    name: string;
}
export declare class KafkaJSTopicMetadataNotLoaded extends KafkaJSMetadataNotLoaded {
    name: string;
    readonly topic: string;
    constructor(problem?: Problem, details?: KafkaJSTopicMetadataNotLoadedMetadata);
}
export type KafkaJSTopicMetadataNotLoadedMetadata = {
    topic: string;
};
export declare class KafkaJSUnsupportedMagicByteInMessageSet extends KafkaJSNonRetriableError {
    name: string;
}
export type KafkaMessage = (Received & {
    headers: IHeaders;
    size?: never;
}) | (Received & {
    headers?: never;
    size: number;
});
export type LegacyPartitioner = ICustomPartitioner;
export type ListPartitionReassignmentsResponse = {
    topics: OngoingTopicReassignment[];
};
export interface LogEntry {
    namespace: string;
    level: logLevel;
    label: string;
    log: LoggerEntryContent;
}
export interface Logger extends Record<'error' | 'warn' | 'info' | 'debug', (message: string, extra?: object) => void> {
    namespace: (namespace: string, level?: logLevel) => Logger;
    setLogLevel: (level: logLevel) => void;
}
export interface LoggerEntryContent {
    readonly timestamp: string;
    readonly message: string;
    [key: string]: Untyped;
}
export type MatchingAcl = AclEntry & Outcome;
export interface Mechanism {
    mechanism: string;
    authenticationProvider: (args: AuthenticationProviderArgs) => Authenticator;
}
export type Member = {
    groupId: string;
    memberId: string;
};
export type MemberAssignment = {
    version: number;
    assignment: Assignment;
    userData: Buffer;
};
export type MemberDescription = Record<'memberId' | 'clientId' | 'clientHost', string> & Record<'memberMetadata' | 'memberAssignment', Buffer>;
export type MemberMetadata = {
    version: number;
    topics: string[];
    userData: Buffer;
};
export interface Message {
    key?: Buffer | string | null;
    value: Buffer | string | null;
    headers?: IHeaders;
    partition?: number;
    timestamp?: string;
}
export interface OauthbearerProviderResponse {
    value: string;
    extensions?: Record<string, string>;
}
export interface Offsets {
    topics: TopicOffsets[];
}
export type OffsetsByTopicPartition = Offsets;
export interface OngoingPartitionReassignment {
    partitionIndex: number;
    replicas: number[];
    addingReplicas?: number[];
    removingReplicas?: number[];
}
export type OngoingTopicReassignment = {
    topic: string;
    partitions: OngoingPartitionReassignment[];
};
export type Outcome = {
    errorCode: number;
    errorMessage?: string;
};
export type PartitionAssigner = (context: {
    cluster: Cluster;
    groupId: string;
    logger: Logger;
}) => Assigner;
export declare const PartitionAssigners: {
    roundRobin: PartitionAssigner;
};
export type PartitionMetadata = {
    partitionId: number;
    partitionErrorCode: number;
    leader: number;
    replicas: number[];
    isr: number[];
    offlineReplicas?: number[];
};
export interface PartitionOffset {
    partition: number;
    offset: string;
}
export type PartitionReassignment = {
    topic: string;
    partitionAssignment: ReplicaAssignment[];
};
export interface PartitionerArgs {
    topic: string;
    partitionMetadata: PartitionMetadata[];
    message: Message;
}
export declare const Partitioners: {
    DefaultPartitioner: ICustomPartitioner;
    LegacyPartitioner: ICustomPartitioner;
    /** @deprecated */
    JavaCompatiblePartitioner: ICustomPartitioner;
};
export type PausedTopic = {
    topic: string;
    partitions?: number[];
};
export type PayloadOf<Events, Name> = ValueOf<{
    [Key in keyof Events & keyof Payloads]: Events[Key] extends Name ? Payloads[Key] : never;
}>;
export interface Payloads {
    CONNECT: null;
    DISCONNECT: null;
    REQUEST: Request & {
        duration: number;
        size: number;
    };
    REQUEST_TIMEOUT: Request;
    REQUEST_QUEUE_SIZE: {
        broker: string;
        clientId: string;
        queueSize: number;
    };
    STOP: null;
    CRASH: {
        error: Error;
        groupId: string;
        restart: boolean;
    };
    HEARTBEAT: Member & {
        groupGenerationId: number;
    };
    COMMIT_OFFSETS: Member & {
        groupGenerationId: number;
        topics: TopicOffsets[];
    };
    GROUP_JOIN: Member & {
        leaderId: string;
        isLeader: boolean;
        groupProtocol: string;
        memberAssignment: IMemberAssignment;
        duration: number;
    };
    REBALANCING: Member;
    RECEIVED_UNSUBSCRIBED_TOPICS: Member & {
        generationId: number;
    } & Record<'assignedTopics' | 'topicsSubscribed' | 'topicsNotSubscribed', string[]>;
    FETCH_START: {
        nodeId: number;
    };
    FETCH: {
        nodeId: number;
        numberOfBatches: number;
        duration: number;
    };
    START_BATCH_PROCESS: BatchProgress;
    END_BATCH_PROCESS: BatchProgress & {
        duration: number;
    };
}
export type Problem = string | {
    message: string;
};
export interface Producer extends Sender, Instrumented<ProducerEvents> {
    connect(): Promise<void>;
    disconnect(): Promise<void>;
    transaction(): Promise<Transaction>;
    isIdempotent(): boolean;
    logger(): Logger;
}
export interface ProducerBatch extends SendOptions {
    topicMessages?: TopicMessages[];
}
export interface ProducerConfig {
    createPartitioner?: ICustomPartitioner;
    allowAutoTopicCreation?: boolean;
    idempotent?: boolean;
    transactionalId?: string;
    transactionTimeout?: number;
    metadataMaxAge?: number;
    retry?: RetryOptions;
    maxInFlightRequests?: number;
}
export type ProducerEvents = typeof producerEvents;
export interface ProducerRecord extends TopicMessages, SendOptions {
}
export type ProtocolProblem = string | {
    message: string;
    type?: string;
    code?: number;
    retriable?: boolean;
};
export type Received = {
    key: Buffer | null;
    value: Buffer | null;
    offset: string;
    timestamp: string;
    attributes: number;
};
export type RecordMetadata = {
    topicName: string;
    partition: number;
    errorCode: number;
} & Partial<Record<'baseOffset' | 'logAppendTime' | 'logStartOffset' | 'offset' | 'timestamp', string>>;
export type RemoveInstrumentationEventListener<_Name> = () => void;
export type ReplicaAssignment = {
    partition: number;
    replicas: number[];
};
export type Request = Record<'apiName' | 'broker' | 'clientId', string> & Record<'apiKey' | 'apiVersion' | 'correlationId' | 'createdAt' | 'sentAt' | 'pendingDuration', number>;
export type RequestEvent = EventOf<'REQUEST'>;
export type RequestQueueSizeEvent = EventOf<'REQUEST_QUEUE_SIZE'>;
export type RequestTimeoutEvent = EventOf<'REQUEST_TIMEOUT'>;
export type ResourceConfigQuery = {
    type: ConfigResourceTypes;
    name: string;
    configNames?: string[];
};
export declare const ResourcePatternTypes: {
    readonly UNKNOWN: 0;
    readonly ANY: 1;
    readonly MATCH: 2;
    readonly LITERAL: 3;
    readonly PREFIXED: 4;
};
export type ResourcePatternTypes = ValueOf<typeof ResourcePatternTypes>;
export interface RetryOptions {
    retries?: number;
    initialRetryTime?: number;
    maxRetryTime?: number;
    factor?: number;
    multiplier?: number;
    restartOnFailure?: (error: Error) => Promise<boolean>;
}
export type SASLMechanism = SASLOptions['mechanism'];
export type SASLOptions = WithPassword<'plain'> | WithPassword<'scram-sha-256'> | WithPassword<'scram-sha-512'> | {
    mechanism: 'oauthbearer';
    oauthBearerProvider: () => Promise<OauthbearerProviderResponse>;
} | {
    mechanism: 'aws';
    authorizationIdentity: string;
    accessKeyId: string;
    secretAccessKey: string;
    sessionToken?: string;
};
export interface SaslAuthenticateArgs<Result> {
    request: {
        encode: () => Buffer | Promise<Buffer>;
    };
    response?: {
        decode: (raw: Buffer) => Buffer | Promise<Buffer>;
        parse: (data: Buffer) => Result;
    };
}
export type SeekEntry = PartitionOffset;
export interface SendOptions {
    acks?: number;
    compression?: CompressionTypes;
    timeout?: number;
}
export interface Sender {
    send(record: ProducerRecord): Promise<RecordMetadata[]>;
    sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]>;
}
export type Timeout = {
    timeout?: number;
};
export interface TopicMessages {
    topic: string;
    messages: Message[];
}
export interface TopicOffsets {
    topic: string;
    partitions: PartitionOffset[];
}
export type TopicPartition = {
    topic: string;
    partition: number;
};
export type TopicPartitionOffset = TopicPartition & {
    offset: string;
};
export type TopicPartitionOffsetAndMetadata = TopicPartitionOffset & {
    metadata?: string | null;
};
export type TopicPartitions = {
    topic: string;
    partitions: number[];
};
export interface Transaction extends Sender {
    sendOffsets(offsets: Offsets & {
        consumerGroupId: string;
    }): Promise<void>;
    commit(): Promise<void>;
    abort(): Promise<void>;
    isActive(): boolean;
}
export type Untyped = any;
export type ValueOf<T> = T[keyof T];
export type WithPassword<Name> = {
    mechanism: Name;
    username: string;
    password: string;
};
export declare const adminEvents: {
    readonly CONNECT: "admin.connect";
    readonly DISCONNECT: "admin.disconnect";
    readonly REQUEST: "admin.network.request";
    readonly REQUEST_TIMEOUT: "admin.network.request_timeout";
    readonly REQUEST_QUEUE_SIZE: "admin.network.request_queue_size";
};
export declare const consumerEvents: {
    readonly HEARTBEAT: 'consumer.heartbeat';
    readonly COMMIT_OFFSETS: 'consumer.commit_offsets';
    readonly GROUP_JOIN: 'consumer.group_join';
    readonly FETCH: 'consumer.fetch';
    readonly FETCH_START: 'consumer.fetch_start';
    readonly START_BATCH_PROCESS: 'consumer.start_batch_process';
    readonly END_BATCH_PROCESS: 'consumer.end_batch_process';
    readonly STOP: 'consumer.stop';
    readonly CRASH: 'consumer.crash';
    readonly REBALANCING: 'consumer.rebalancing';
    readonly RECEIVED_UNSUBSCRIBED_TOPICS: 'consumer.received_unsubscribed_topics';
    readonly CONNECT: "consumer.connect";
    readonly DISCONNECT: "consumer.disconnect";
    readonly REQUEST: "consumer.network.request";
    readonly REQUEST_TIMEOUT: "consumer.network.request_timeout";
    readonly REQUEST_QUEUE_SIZE: "consumer.network.request_queue_size";
};
export type logCreator = (level: logLevel) => (entry: LogEntry) => void;
export declare const logLevel: {
    readonly NOTHING: 0;
    readonly ERROR: 1;
    readonly WARN: 2;
    readonly INFO: 4;
    readonly DEBUG: 5;
};
export type logLevel = ValueOf<typeof logLevel>;
export declare const producerEvents: {
    readonly CONNECT: "producer.connect";
    readonly DISCONNECT: "producer.disconnect";
    readonly REQUEST: "producer.network.request";
    readonly REQUEST_TIMEOUT: "producer.network.request_timeout";
    readonly REQUEST_QUEUE_SIZE: "producer.network.request_queue_size";
};
