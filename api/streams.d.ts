import * as $kafka_client from './kafka-client.js';
import * as $kafka_protocol from './kafka-protocol.js';
import * as $node_tls from 'node:tls';
export interface Aggregation<K, V, R> {
    start: () => R;
    add: (result: R, value: V, key: K) => R;
    value?: $kafka_client.Format<R>;
}
export type AnyStores = Readonly<Record<string, StoreFormats<any, any> | WindowStoreFormats<any, any>>>;
export type AnyTimeOf = $kafka_client.TimeOf<any, any>;
export declare class App {
    readonly id: string;
    constructor(id: string);
    stream<K, V>(topic: $kafka_client.Topic<K, V>, ...more: readonly $kafka_client.Topic<K, V>[]): Stream<K, V>;
    streamMatching<V>(pattern: RegExp, options: $kafka_client.TopicOptions<string, V>): Stream<string, V>;
    streamMatching<K, V>(pattern: RegExp, options: $kafka_client.TopicOptions<K, V> & {
        key: $kafka_client.Format<K>;
    }): Stream<K, V>;
    table<K, V>(topic: $kafka_client.Topic<K, V>, options?: TableOptions): Table<K, V>;
    globalTable<K, V>(topic: $kafka_client.Topic<K, V>): GlobalTable<K, V>;
    store<F extends AnyStores[string]>(name: string, formats: F): F & {
        readonly spec: StoreSpec;
    };
    get topology(): Topology;
    start(options: StartOptions): Promise<Running>;
    connect(options: ConnectOptions): Promise<Reading>;
}
export interface ApplicationDetails extends ApplicationState {
    readonly tasks: readonly ApplicationTask[];
    readonly isComplete: boolean;
    readonly topology: DescribedTopology | null;
    readonly unavailableInputs?: readonly $kafka_protocol.TopicPartition[];
}
export interface ApplicationInstance {
    readonly clientId: string;
    readonly host: string;
    readonly address: string | null;
    readonly usesTls?: boolean;
    readonly active: readonly string[];
    readonly standby: readonly string[];
}
export interface ApplicationState {
    readonly id: string;
    readonly state: string;
    readonly instances: readonly ApplicationInstance[];
    readonly owners: Work['owners'];
    readonly parts: Work['shape'];
}
export interface ApplicationTask {
    readonly id: string;
    readonly lag: number;
    readonly restoring: number;
    readonly dropped?: Readonly<Record<DropReason, number>>;
    readonly watermark?: TaskWatermark;
}
export declare class Builder {
    readonly applicationId: string;
    readonly nodes: Node[];
    readonly sharedStores: Set<StoreSpec>;
    add(operator: Operator, inputs: readonly Node[], options?: {
        name?: string;
        source?: SourceTopics;
        sink?: string | null;
    }): Node;
    claim(name: string): string;
    store(name: string, kind: StoreSpec['kind'], key: $kafka_client.Format<unknown>, value: $kafka_client.Format<unknown>, more?: Partial<StoreSpec>): StoreSpec;
    internalTopic(name: string, suffix?: string): string;
}
export interface CallLimits {
    readonly concurrency: number;
    readonly retries: number;
    readonly retryBackoffMs: number;
    readonly timeoutMs: number;
    readonly breaker: $kafka_client.BreakerLimits | null;
}
export interface CallOptions {
    concurrency?: number;
    retries?: number;
    retryBackoffMs?: number;
    timeout?: $kafka_client.Duration;
    circuitBreaker?: boolean | {
        maxPause?: $kafka_client.Duration;
        isOutage?: (error: unknown) => boolean;
    };
}
export interface CalledRecord extends RecordInfo {
    readonly signal: AbortSignal;
}
export declare class Calls {
    get count(): number;
    get isFull(): boolean;
    get isPaused(): boolean;
    get wantsProbe(): boolean;
    get isReady(): boolean;
    get next(): Promise<void>;
    noInput(): void;
    begin(key: unknown, record: KeptRecord, ask: (record: CalledRecord) => unknown, handOn: (answer: unknown) => void): void;
    handOn(onRecord: (record: KeptRecord) => void): void;
    stop(): void;
}
export type Changes = ReadonlyMap<Id, Buffer | null>;
export declare class Cogrouped<K, R> {
    constructor(inputs: readonly Input<K, R>[], result: {
        start: () => R;
        value?: $kafka_client.Format<R>;
    });
    with<V>(other: Grouped<K, V>, add: (result: R, value: V, key: K) => R): Cogrouped<K, R>;
    aggregate(name: string): Table<K, R, never>;
    window(spec: SessionSpec): CogroupedSessions<K, R>;
    window(spec: FixedWindowSpec): CogroupedWindows<K, R>;
}
export interface CogroupedSessions<K, R> {
    aggregate(name: string, merge: (a: R, b: R, key: K) => R): Table<Windowed<K>, R>;
}
export interface CogroupedWindows<K, R> {
    aggregate(name: string): Table<Windowed<K>, R, never>;
}
export interface CommitReport {
    applicationId: string;
    ms: number;
    tasks: TaskProgress[];
}
export interface ConnectOptions extends $kafka_client.ClusterOptions {
    queries?: QueryClientOptions;
}
export interface Contents {
    readonly layout?: string;
    readonly statistic?: StatisticName | undefined;
    readonly knowsMatches?: boolean;
    readonly isOnlyAtStart?: boolean;
    readonly isTopicTable?: boolean;
}
export interface DescribedStep {
    readonly name: string;
    readonly type: string;
    readonly reads: readonly string[];
    readonly writes: readonly string[];
    readonly stores: readonly string[];
    readonly to: readonly string[];
}
export interface DescribedTopology {
    readonly application: string;
    readonly subTopologies: readonly {
        readonly id: number | 'global';
        readonly steps: readonly DescribedStep[];
    }[];
}
export interface DrivenRecord<K, V> {
    readonly key: K;
    readonly value: V;
    readonly timestampMs: number;
    readonly headers: readonly $kafka_client.Header[];
}
export type DropReason = (typeof dropReasons)[number];
export interface Ending {
    readonly isFinal: boolean;
    emitNext?(newestMs: number): boolean;
    finish?(newestMs: number): void;
}
export interface Entry<K, V> {
    readonly key: K;
    readonly value: V;
    readonly timestampMs: number;
}
export type ErrorAction = 'stop' | 'skip' | {
    deadLetters: string;
};
export interface ExpiryOptions {
    expireAfter: $kafka_client.Duration;
    idle?: $kafka_client.Duration;
}
export type FixedWindowSpec = WindowSpec & {
    readonly type: 'tumbling' | 'hopping' | 'sliding';
};
export interface Flow {
    readonly builder: Builder;
    readonly node: Node;
    readonly key: $kafka_client.Format<unknown> | null;
    readonly value: $kafka_client.Format<unknown> | null;
    readonly isScattered: boolean;
}
export declare class GlobalTable<K, V> {
    readonly flow: Flow;
    readonly store: StoreSpec;
    readonly types: {
        key: K;
        value: V;
    };
    constructor(flow: Flow, store: StoreSpec);
}
export declare class Grouped<K, V> {
    readonly flow: Flow;
    readonly types: {
        key: K;
        value: V;
    };
    constructor(flow: Flow);
    count(name: string, expiry: ExpiryOptions): Table<K, number>;
    count(name: string): Table<K, number, never>;
    reduce(name: string, combine: (result: V, value: V, key: K) => V, expiry: ExpiryOptions): Table<K, V>;
    reduce(name: string, combine: (result: V, value: V, key: K) => V): Table<K, V, never>;
    aggregate<R>(name: string, aggregation: Aggregation<K, V, R> | Statistic<V, R>, expiry: ExpiryOptions): Table<K, R>;
    aggregate<R>(name: string, aggregation: Aggregation<K, V, R> | Statistic<V, R>): Table<K, R, never>;
    cogroup<R>(aggregation: Aggregation<K, V, R>): Cogrouped<K, R>;
    window(spec: SessionSpec): SessionGrouped<K, V>;
    window(spec: FixedWindowSpec): WindowGrouped<K, V>;
}
export declare class GroupedTable<K, V> {
    constructor(flow: Flow);
    count(name: string): Table<K, number, never>;
    aggregate<R>(name: string, aggregation: TableAggregation<K, V, R>): Table<K, R, never>;
    reduce(name: string, combine: {
        add: (result: V, value: V, key: K) => V;
        subtract: (result: V, value: V, key: K) => V;
    }): Table<K, V, never>;
}
export type Handler = (key: unknown, value: unknown, old: unknown) => void;
export interface Held extends Pending {
    readonly earliestMs: number;
    readonly ahead?: Pending;
    readonly isFinished?: boolean;
    poll(): void;
    releaseNext(): boolean;
}
export type Id = string;
export interface Input<K, R> {
    readonly flow: Flow;
    readonly add: (result: R, value: never, key: K) => R;
}
export interface KeptRecord {
    readonly info: RecordInfo;
    readonly origin: OriginalRecord;
    readonly sourcePosition?: SourcePosition | null;
}
export interface KeyValueStore<K, V> {
    get(key: K): V | null;
    put(key: K, value: V): void;
    delete(key: K): void;
    entries(from?: K, to?: K): Iterable<readonly [K, V]>;
}
export interface MutableRecordInfo extends RecordInfo {
    topic: string;
    partition: number;
    offset: number;
    timestampMs: number;
    headers: readonly $kafka_client.Header[];
    sourcePosition: SourcePosition | null;
}
export interface Node {
    readonly id: number;
    readonly name: string;
    readonly inputs: readonly Node[];
    operator: Operator;
    readonly source: SourceTopics | null;
    readonly sink: {
        readonly topic: string | null;
    } | null;
    sendsOld: boolean;
}
export type OpenStores<S extends AnyStores> = {
    readonly [N in keyof S]: S[N] extends WindowStoreFormats<infer K, infer V> ? WindowStore<K, V> : S[N] extends StoreFormats<infer K, infer V> ? KeyValueStore<K, V> : never;
};
export interface Operator {
    readonly type: string;
    readonly stores?: readonly StoreSpec[];
    readonly calls?: CallLimits;
    readonly keepsHistory?: boolean;
    readonly takesOutdated?: boolean;
    readonly time?: 'follows' | 'delays';
    readonly clockNote?: string;
    readonly looksUpTable?: boolean;
    readonly expiresRows?: boolean;
    readonly joinsTables?: boolean;
    readonly awaitsCalls?: boolean;
    readonly multiplies?: boolean;
    readonly waitsFor?: 'table' | 'earlier records';
    readonly hasIdle?: boolean;
    readonly watches?: readonly Node[];
    readonly usesSourcePositions?: boolean;
    build(task: TaskContext, next: Handler, node: Node): readonly Handler[];
    view?(task: TaskContext, node: Node): View;
}
export interface OriginalRecord extends RecordInfo {
    readonly key: Uint8Array | null;
    readonly value: Uint8Array | null;
}
export interface Page<K, V> {
    readonly entries: Entry<K, V>[];
    readonly next: string | null;
}
export interface PageOptions<K> {
    prefix?: string | undefined;
    from?: PlainKey<K> | undefined;
    to?: PlainKey<K> | undefined;
    fromMs?: number | undefined;
    toMs?: number | undefined;
    limit?: number | undefined;
    after?: string | null | undefined;
}
export interface Part {
    readonly reads: readonly string[];
    readonly keeps: readonly string[];
}
export type Partitioning = number | Uint8Array | ((partitionCount: number) => number) | null;
export type Passing<T, V> = T extends (value: any, ...rest: any[]) => value is infer W ? W : V;
export interface Pending {
    readonly begun: number;
    readonly count: number;
}
export type PlainKey<K> = K extends Windowed<infer P> ? P : K;
export declare class Probe {
    asked: number;
    constructor(answer: () => number);
    get answered(): number;
    ask(wallClockMs: number): number;
}
export interface ProcessorContext<S extends AnyStores> {
    readonly stores: OpenStores<S>;
    readonly streamTimeMs: number;
    readonly wallClockMs: number;
}
export interface ProcessorOptions<K, V, K2, W, S extends AnyStores> {
    stores?: S;
    process: (value: V, key: K, context: ProcessorContext<S>, record: RecordInfo) => Results<K2, W>;
    timers?: readonly {
        every: $kafka_client.Duration;
        by: 'stream-time' | 'wall-clock';
        run: (context: ProcessorContext<S>, nowMs: number) => Results<K2, W>;
    }[];
    key?: $kafka_client.Format<K2>;
}
export interface QueryClientOptions {
    token?: string;
    tls?: Pick<$node_tls.SecureContextOptions, 'ca'> & {
        servername?: string;
    };
}
export interface QueryOptions extends QueryClientOptions {
    host?: string;
    port?: number;
    advertisedHost?: string;
    advertisedPort?: number;
    tls?: $node_tls.SecureContextOptions & {
        servername?: string;
    };
    allowedOrigins?: readonly string[];
}
export interface ReadRange {
    fromMs?: number;
    toMs?: number;
    limit?: number;
}
export declare class Reading implements AsyncDisposable {
    table<K, V>(table: Table<K, V>): RemoteTable<K, V>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export declare class RecordError extends Error {
    name: string;
    readonly during: 'read' | 'process' | 'write';
    readonly record: OriginalRecord;
    constructor(during: 'read' | 'process', record: OriginalRecord, error: unknown);
}
export interface RecordInfo {
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
    readonly timestampMs: number;
    readonly headers: readonly $kafka_client.Header[];
}
export interface RemoteTable<K, V> {
    get(key: PlainKey<K>, options?: {
        atMs?: number;
    }): Promise<V | null>;
    lookup(key: PlainKey<K>, options?: {
        atMs?: number;
    } & StaleOptions): Promise<{
        value: V | null;
        stale: Staleness | null;
    }>;
    page(options?: PageOptions<K> & StaleOptions): Promise<Page<K, V> & {
        stale: Staleness | null;
    }>;
    entries(key?: PlainKey<K>, range?: ReadRange): Promise<Entry<K, V>[]>;
    changes(signal?: AbortSignal): AsyncIterable<Entry<K, V | null>>;
}
export type Results<K, V> = Iterable<readonly [K, V]> | undefined;
export type Risk = 'different-partitioners' | 'split-keys' | 'expiring-global-tables' | 'rewound-offsets' | 'recreated-tables' | 'closed-windows';
export interface Row {
    readonly value: unknown;
    readonly timestampMs: number;
}
export interface Running extends AsyncDisposable {
    readonly done: Promise<void>;
    readonly status: TaskStatus;
    readonly health: $kafka_client.Health;
    readonly address: string | null;
    table<K, V>(table: Table<K, V>): RemoteTable<K, V>;
    pause(): void;
    resume(): void;
    close(): Promise<void>;
}
export interface SessionAggregation<K, V, R> extends Aggregation<K, V, R> {
    merge: (a: R, b: R, key: K) => R;
}
export declare class SessionGrouped<K, V> {
    constructor(flow: Flow, windows: WindowSpec);
    count(name: string): Table<Windowed<K>, number>;
    reduce(name: string, combine: (result: V, value: V, key: K) => V): Table<Windowed<K>, V>;
    aggregate<R>(name: string, aggregation: SessionAggregation<K, V, R> | Statistic<V, R>): Table<Windowed<K>, R>;
    late(name: string): Stream<K, V>;
}
export type SessionSpec = WindowSpec & {
    readonly type: 'session';
};
export interface SinkOptions<K, V> {
    readonly timeOf?: (value: V, key: K, record: RecordInfo) => number;
    readonly headersOf?: (value: V, key: K, record: RecordInfo) => readonly $kafka_client.Header[];
    readonly partitionOf?: (value: V, key: K, partitionCount: number) => number;
}
export type SourcePosition = Id;
export interface SourceTopics {
    topics: readonly string[];
    readonly pattern?: RegExp;
    readonly key: $kafka_client.Format<unknown>;
    readonly value: $kafka_client.Format<unknown>;
    readonly timeOf?: (topic: string) => AnyTimeOf | undefined;
    readonly startsAtLatest?: (topic: string) => boolean;
    readonly internal: {
        readonly partitions: number | null;
    } | null;
    readonly isGlobal: boolean;
}
export interface StaleOptions {
    allowStale?: boolean;
}
export interface Staleness {
    readonly lag: number;
    readonly ageMs: number;
}
export interface StartOptions extends $kafka_client.ClusterOptions {
    guarantee?: 'at-least-once' | 'exactly-once';
    untilEnd?: boolean;
    state?: 'memory' | {
        folder: string;
    };
    maxCacheBytes?: number;
    maxTimestampAhead?: $kafka_client.Duration;
    commitEvery?: $kafka_client.Duration;
    standbys?: number;
    rackId?: string;
    sessionTimeout?: $kafka_client.Duration;
    instanceId?: string;
    replicationFactor?: number;
    onError?: ErrorAction | ((error: RecordError) => ErrorAction);
    tolerate?: readonly Risk[];
    queries?: QueryOptions;
    workers?: {
        count: number;
        module: string;
    };
    onEvent?: (event: StreamsEvent) => void;
}
export declare class StateStore {
    readonly spec: StoreSpec;
    exceedsCache(count: number): boolean;
    get(id: Id): Buffer | null;
    put(id: Id, value: Buffer | null): void;
    range(from: Id, to: Id): (readonly [Id, Buffer])[];
    inBatches(from: Id, to: Id): Generator<readonly [Id, Buffer]>;
    scan(from: Id, to: Id): Generator<readonly [Id, Buffer]>;
    buckets(): Id[];
    firstBucketFrom(from: Id): Id | undefined;
    isEmpty(): boolean;
    expireBefore(id: Id): void;
    get pending(): {
        changes: Changes;
        expiredBefore: Id | null;
    };
    committed(): void;
}
export interface Statistic<V, R, S = unknown> {
    readonly stateOf: (value: V) => S;
    combine(a: S, b: S): S;
    resultOf(state: S): R;
}
export declare class StepClock {
    newestMs: number;
    get nowMs(): number;
    get expiryMs(): number;
    observe(timestampMs: number): number;
    advanceTo(timeMs: number): void;
    onAdvance(listener: () => void): void;
    holdOutput(earliestResultAt: (nowMs: number) => number): void;
}
export interface StepTime {
    readonly isHeld: boolean;
    addClockTimer(timer: Timer, clock: StepClock): void;
    clock(node: Node): StepClock;
    dropLate(node: Node, key: unknown, value: unknown, windows?: number, input?: number): void;
    countLate(node: Node): void;
    onEnd(node: Node, ending: Ending): void;
    onLate(node: Node, handler: Handler, inputs?: readonly number[]): void;
    probe(node: Node): Probe | undefined;
    arrivalMs(node: Node): number;
    readonly caughtUpUntilMs: (topics: readonly string[]) => number;
    readonly inputTimeMs: number;
    isHolding(node: Node): boolean;
    mayHold(node: Node): boolean;
    hold(node: Node, room: Held): void;
    resume(record: KeptRecord, act: () => void): void;
}
export interface StoreFormats<K, V> {
    readonly key: $kafka_client.Format<K>;
    readonly value: $kafka_client.Format<V>;
    readonly spec?: StoreSpec;
}
export interface StoreSpec {
    readonly name: string;
    readonly kind: 'key-value' | 'window' | 'series' | 'session';
    readonly key: $kafka_client.Format<unknown>;
    readonly value: $kafka_client.Format<unknown>;
    readonly retentionMs: number;
    readonly extendedRetentionMs?: number;
    readonly advanceMs?: number;
    readonly sizeMs?: number;
    readonly changelog: string;
    readonly isSourceTopic: boolean;
    readonly source?: StoreSpec;
    readonly timeOf?: AnyTimeOf | undefined;
    readonly convertingKey?: $kafka_client.Format<unknown> | undefined;
    readonly resultOf?: ((stored: unknown) => unknown) | undefined;
    readonly isAuxiliary?: boolean;
    readonly isOrderedByKey?: boolean;
    readonly contents?: Contents;
}
export declare class Stream<K, V> {
    readonly flow: Flow;
    readonly types: {
        key: K;
        value: V;
    };
    constructor(flow: Flow);
    filter<W extends V>(test: (value: V, key: K, record: RecordInfo) => value is W): Stream<K, W>;
    filter(test: Test<K, V>): Stream<K, V>;
    mapValues<W>(change: (value: V, key: K, record: RecordInfo) => W): Stream<K, W>;
    mapValuesAsync<W>(change: (value: V, key: K, record: CalledRecord) => Promise<W>, options?: CallOptions): Stream<K, W>;
    flatMapValues<W>(change: (value: V, key: K, record: RecordInfo) => Iterable<W>): Stream<K, W>;
    map<K2, W>(change: (value: V, key: K, record: RecordInfo) => readonly [K2, W], format?: $kafka_client.Format<K2>): Stream<K2, W>;
    flatMap<K2, W>(change: (value: V, key: K, record: RecordInfo) => Iterable<readonly [K2, W]>, format?: $kafka_client.Format<K2>): Stream<K2, W>;
    keyBy(select: (value: V, key: K, record: RecordInfo) => string): Stream<string, V>;
    keyBy<K2>(select: (value: V, key: K, record: RecordInfo) => K2, format: $kafka_client.Format<K2>): Stream<K2, V>;
    withTimestamp(select: (value: V, key: K, record: RecordInfo) => number): Stream<K, V>;
    peek(action: (value: V, key: K, record: RecordInfo) => void): Stream<K, V>;
    merge<W>(...others: readonly Stream<K, W>[]): Stream<K, V | W>;
    branch<T extends Readonly<Record<string, Test<K, V>>>>(tests: T): {
        readonly [B in keyof T]: Stream<K, Passing<T[B], V>>;
    };
    branch<N extends string>(tests: Readonly<Record<N, Test<K, V>>>): {
        readonly [B in N]: Stream<K, V>;
    };
    to(topic: $kafka_client.WritableTopic<K, Exclude<V, null>>, options?: SinkOptions<K, V>): void;
    toChosen(choose: (value: V, key: K, record: RecordInfo) => string, formats: {
        key: $kafka_client.WriteFormat<K>;
        value: $kafka_client.WriteFormat<Exclude<V, null>>;
    }): void;
    toTable(name: string, { history, ...expiry }?: TableOptions): Table<K, Exclude<V, null>>;
    groupByKey(): Grouped<K, V>;
    groupBy(select: (value: V, key: K, record: RecordInfo) => string): Grouped<string, V>;
    groupBy<K2>(select: (value: V, key: K, record: RecordInfo) => K2, format: $kafka_client.Format<K2>): Grouped<K2, V>;
    repartition(name: string, options?: {
        partitions?: number;
    }): Stream<K, V>;
    join<W, R>(name: string, table: Table<K, W>, combine: (value: V, row: W, key: K) => R, options?: TableJoinOptions): Stream<K, R>;
    join<F, W, R>(name: string, table: GlobalTable<F, W>, select: (value: V, key: K) => F | null, combine: (value: V, row: W, key: K) => R): Stream<K, R>;
    join<W, R>(name: string, other: Stream<K, W>, within: Within, combine: (value: V, other: W, key: K) => R): Stream<K, R>;
    leftJoin<W, R>(name: string, table: Table<K, W>, combine: (value: V, row: W | null, key: K) => R, options?: TableJoinOptions): Stream<K, R>;
    leftJoin<F, W, R>(name: string, table: GlobalTable<F, W>, select: (value: V, key: K) => F | null, combine: (value: V, row: W | null, key: K) => R): Stream<K, R>;
    leftJoin<W, R>(name: string, other: Stream<K, W>, within: Within, combine: (value: V, other: W | null, key: K) => R): Stream<K, R>;
    outerJoin<W, R>(name: string, other: Stream<K, W>, within: Within, combine: (value: V | null, other: W | null, key: K) => R): Stream<K, R>;
    process<K2, W, S extends AnyStores = Record<never, never>>(name: string, options: ProcessorOptions<K, V, K2, W, S>): Stream<K2, W>;
    late<L = V>(name: string): Stream<K, L>;
}
export type StreamsEvent = {
    readonly type: 'assigned';
    readonly active: readonly string[];
    readonly standby: readonly string[];
} | {
    readonly type: 'restored';
    readonly task: string;
    readonly records: number;
    readonly ms: number;
} | {
    readonly type: 'record-failed';
    readonly error: Error;
} | {
    readonly type: 'retrying';
    readonly error: Error;
    readonly rollbacks?: number;
} | {
    readonly type: 'progress';
    readonly read: number;
    readonly total: number;
    readonly phase: 'reading' | 'finishing' | 'done';
} | {
    readonly type: 'warning';
    readonly message: string;
};
export interface SubTopology {
    readonly id: number;
    readonly nodes: readonly Node[];
    readonly sources: readonly Node[];
    readonly stores: readonly StoreSpec[];
}
export declare class Table<K, V, Deleted extends null = null> {
    readonly flow: Flow;
    readonly store: StoreSpec | null;
    readonly types: {
        key: K;
        value: V;
        deleted: Deleted;
    };
    constructor(flow: Flow, store: StoreSpec | null);
    filter<W extends V>(test: (value: V, key: K) => value is W): Table<K, W>;
    filter(test: (value: V, key: K) => boolean): Table<K, V>;
    mapValues<W>(change: (value: V, key: K) => W, format?: $kafka_client.Format<W>): Table<K, W, Deleted>;
    toStream(): Stream<K, V | Deleted>;
    suppress(name: string, limit: $kafka_client.Duration, { maxRows, idle }?: {
        maxRows?: number;
        idle?: $kafka_client.Duration;
    }): Table<K, V, Deleted>;
    groupBy<W>(select: (value: V, key: K) => readonly [string, W]): GroupedTable<string, W>;
    groupBy<K2, W>(select: (value: V, key: K) => readonly [K2, W], formats: {
        key: $kafka_client.Format<K2>;
        value?: $kafka_client.Format<W>;
    }): GroupedTable<K2, W>;
    join<W, R>(other: Table<K, W>, combine: (value: V, other: W, key: K) => R): Table<K, R>;
    leftJoin<W, R>(other: Table<K, W>, combine: (value: V, other: W | null, key: K) => R): Table<K, R>;
    outerJoin<W, R>(other: Table<K, W>, combine: (value: V | null, other: W | null, key: K) => R): Table<K, R>;
    foreignJoin<F, W, R>(name: string, other: Table<F, W>, select: (value: V, key: K) => F | null, combine: (value: V, other: W, key: K) => R): Table<K, R>;
    leftForeignJoin<F, W, R>(name: string, other: Table<F, W>, select: (value: V, key: K) => F | null, combine: (value: V, other: W | null, key: K) => R): Table<K, R>;
    late(name: string): Stream<K, V | null>;
}
export interface TableAggregation<K, V, R> extends Aggregation<K, V, R> {
    subtract: (result: R, value: V, key: K) => R;
}
export interface TableJoinOptions {
    readonly latest?: boolean;
}
export interface TableOptions extends Partial<ExpiryOptions> {
    history?: $kafka_client.Duration;
}
export interface TableReader<K, V> {
    get(key: PlainKey<K>, options?: {
        atMs?: number;
    }): V | null;
    entries(key?: PlainKey<K>, range?: ReadRange): {
        key: K;
        value: V;
        timestampMs: number;
    }[];
    page(options?: PageOptions<K>): Page<K, V>;
}
export interface TaskContext {
    readonly at: MutableRecordInfo;
    readonly streamTimeMs: number;
    readonly wallClockMs: number;
    readonly readUntilMs: number;
    readonly partition: number;
    readonly nodes: readonly Node[];
    readonly incompleteStores: ReadonlySet<string>;
    readonly isStrict: boolean;
    store(spec: StoreSpec): StateStore;
    view(node: Node): View;
    send(topic: string, key: Uint8Array | null, value: Uint8Array | null, partitioning?: Partitioning, timestampMs?: number, headers?: readonly $kafka_client.Header[]): void;
    keep(): KeptRecord;
    calls(limits: CallLimits, step: string): Calls;
    drop(reason: 'no-key' | 'no-value'): void;
    fail(error: unknown): void;
    addTimer(timer: Timer): void;
    readonly time: StepTime;
    warn(message: string): void;
    note(name: string): {
        value: number;
    };
    onFlush(flush: () => void): void;
}
export interface TaskProgress {
    task: string;
    processed: number;
    dropped: number;
    lag: number;
    streamTimeMs: number;
    watermark?: TaskWatermark | null;
}
export interface TaskStatus {
    readonly running: readonly string[];
    readonly restoring: readonly string[];
    readonly standby: readonly string[];
}
export interface TaskWatermark {
    readonly timeMs: number;
    readonly topic: string;
    readonly partition: number;
    readonly upstreamTask: string | null;
}
export type Test<K, V> = (value: V, key: K, record: RecordInfo) => boolean;
export declare class TestDriver {
    readonly schemas: $kafka_client.SchemaRegistry;
    constructor(application: App, options?: {
        startMs?: number;
    });
    reads(topic: $kafka_client.Topic<never, never> | $kafka_client.Topic<string, string>): boolean;
    send<K, V>(topic: $kafka_client.Topic<K, V>, key: K | null, value: V | null, atMs?: number, headers?: readonly $kafka_client.Header[]): void;
    settle(): Promise<void>;
    read<K, V>(topic: $kafka_client.Topic<K, V>): DrivenRecord<K, V>[];
    get writtenTopics(): string[];
    advance(duration: $kafka_client.Duration): void;
    restart(): void;
    table<K, V>(table: Table<K, V, null> | Table<K, V, never>): TableReader<K, V>;
    get dropped(): {
        late: number;
        'no-key': number;
        'no-value': number;
    };
}
export interface Timer {
    everyMs: number;
    by: 'stream-time' | 'wall-clock';
    run(nowMs: number): void;
}
export declare class Topology {
    readonly applicationId: string;
    readonly nodes: readonly Node[];
    readonly subTopologies: readonly SubTopology[];
    readonly globalNodes: readonly Node[];
    constructor(applicationId: string, nodes: readonly Node[], formats?: {
        warn(message: string): void;
        written: Set<$kafka_client.WriteFormat<unknown>>;
    }, notices?: readonly string[]);
    get stores(): readonly StoreSpec[];
    get repartitionTopics(): readonly {
        name: string;
        partitions: number | null;
    }[];
}
export type View = (key: unknown, atMs?: number) => Row | null;
export declare class WindowGrouped<K, V> {
    constructor(flow: Flow, windows: WindowSpec);
    count(name: string): Table<Windowed<K>, number, never>;
    reduce(name: string, combine: (result: V, value: V, key: K) => V): Table<Windowed<K>, V, never>;
    aggregate<R>(name: string, aggregation: Aggregation<K, V, R> | Statistic<V, R>): Table<Windowed<K>, R, never>;
    late(name: string): Stream<K, V>;
}
export interface WindowOptions {
    grace?: $kafka_client.Duration;
    emit?: 'update' | 'close';
    idle?: $kafka_client.Duration;
    keep?: $kafka_client.Duration;
}
export interface WindowSpec {
    readonly type: 'tumbling' | 'hopping' | 'sliding' | 'session';
    readonly sizeMs: number;
    readonly advanceMs: number;
    readonly graceMs: number;
    readonly hasDefaultGrace?: boolean;
    readonly emit: 'update' | 'close';
    readonly idleMs: number | null;
    readonly retentionMs: number;
}
export interface WindowStore<K, V> {
    get(key: K, timeMs: number): V | null;
    put(key: K, timeMs: number, value: V): void;
    delete(key: K, timeMs: number): void;
    entries(key: K, fromMs?: number, toMs?: number): readonly (readonly [timeMs: number, value: V])[];
}
export interface WindowStoreFormats<K, V> extends StoreFormats<K, V> {
    readonly keepMs: number;
}
export interface Windowed<K> {
    readonly key: K;
    readonly start: number;
    readonly end: number;
}
export interface Within {
    readonly beforeMs: number;
    readonly afterMs: number;
    readonly graceMs: number;
    readonly hasDefaultGrace?: boolean;
}
export interface Work {
    readonly active: readonly string[];
    readonly standby: readonly string[];
    readonly warmup: readonly string[];
    readonly shape: readonly Part[];
    readonly runId?: number | undefined;
    readonly owners: Readonly<Record<string, string | null>>;
    readonly standbys?: Readonly<Record<string, readonly string[]>>;
    readonly producers?: readonly string[];
    readonly matches?: readonly (readonly string[])[];
    readonly inputs?: readonly (readonly string[])[];
    readonly reporting: {
        readonly assignment: number;
        readonly reporters: readonly string[];
    };
    readonly partitionCounts?: Readonly<Record<string, number>>;
}
export declare function app(id: string): App;
export declare function asMermaid({ subTopologies }: DescribedTopology): string;
export declare function asText({ application, subTopologies }: DescribedTopology): string;
export declare function count(): Statistic<unknown, number>;
export declare function describe(topology: Topology): DescribedTopology;
export declare function describeApplication(cluster: $kafka_client.Cluster, id: string): Promise<ApplicationState | null>;
export declare function distinctCount<V>(select: (value: V) => string | number | bigint): Statistic<V, number>;
export declare const dropReasons: readonly ['late', 'future', 'no-key', 'no-value'];
export declare function hopping(size: $kafka_client.Duration, advance: $kafka_client.Duration, options?: WindowOptions): FixedWindowSpec;
export declare function inspectApplication(cluster: $kafka_client.Cluster, id: string, queries?: QueryClientOptions): Promise<ApplicationDetails | null>;
export declare function max<V>(select: (value: V) => number): Statistic<V, number>;
export declare function mean<V>(select: (value: V) => number): Statistic<V, number>;
export declare function min<V>(select: (value: V) => number): Statistic<V, number>;
export declare function percentiles<V, const P extends number>(percentages: readonly P[], select: (value: V) => number): Statistic<V, Record<`p${P}`, number>>;
export declare function session(gap: $kafka_client.Duration, options?: WindowOptions): SessionSpec;
export declare function sessionKey<K>(key: $kafka_client.Format<K>): $kafka_client.Format<Windowed<K>>;
export declare function sliding(difference: $kafka_client.Duration, options?: WindowOptions): FixedWindowSpec;
export declare function store<K, V>(key: $kafka_client.Format<K>, value: $kafka_client.Format<V>): StoreFormats<K, V>;
export declare function sum<V>(select: (value: V) => number): Statistic<V, number>;
export declare function summary<V, F extends Record<string, Statistic<never, unknown>>>(fields: F & Record<string, Statistic<V, unknown>>): Statistic<V, {
    [Name in keyof F]: ReturnType<F[Name]['resultOf']>;
}>;
export declare function testDriver(application: App, options?: {
    startMs?: number;
}): TestDriver;
export declare function top<V>(n: number, score: (value: V) => number, { withTies }?: {
    withTies?: boolean;
}): Statistic<V, V[]>;
export declare function tumbling(size: $kafka_client.Duration, options?: WindowOptions): FixedWindowSpec;
export declare function windowStore<K, V>(key: $kafka_client.Format<K>, value: $kafka_client.Format<V>, { keep }: {
    keep: $kafka_client.Duration;
}): WindowStoreFormats<K, V>;
export declare function windowed<K>(key: $kafka_client.Format<K>, size: $kafka_client.Duration): $kafka_client.Format<Windowed<K>>;
export declare function within(difference: $kafka_client.Duration, options?: {
    before?: $kafka_client.Duration;
    after?: $kafka_client.Duration;
    grace?: $kafka_client.Duration;
}): Within;
