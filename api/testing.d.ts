import * as $broker from './broker.js';
import * as $kafka_client from './kafka-client.js';
import * as $platform from './platform.js';
import * as $zookeeper_server from './zookeeper-server.js';
export declare class Activity {
    calls: number;
    pending: number;
    lastRequestMs: number;
    rest(isUnderWay: () => boolean): Promise<void>;
}
export type Asynchronous<F> = F extends (...args: never[]) => PromiseLike<unknown> ? F : F extends (...args: infer A) => infer R ? (...args: A) => Promise<R> : F;
export type CallFault = (typeof callFaults)[number];
export interface ClusterOptions {
    brokers?: number;
    servers?: number;
    zookeeper?: string;
    secure?: boolean;
    schemaRegistry?: boolean;
    brokerSettings?: Settings;
    serverSettings?: Settings;
    kafkaOpts?: string;
}
export interface ConsumeOptions {
    count?: number;
    timeoutMs?: number;
    raw?: boolean;
}
export type Content = string | Uint8Array | null;
export type CoordinatedKind = 'group' | 'transaction';
export interface DecodedRecord<K, V> extends Omit<StoredRecord, 'key' | 'value'> {
    key: K | null;
    value: V | null;
}
export interface Dialect {
    readonly client: string;
    read(frame: Buffer): SeenRequest;
    isAnswer(head: Buffer, length: number): boolean;
}
export declare class EmbeddedBroker extends Member {
    readonly id: number;
    readonly port: number;
    protected readonly known: {
        requests: ReadonlySet<string>;
        errors: ReadonlySet<string>;
    };
    constructor(id: number, surroundings: Surroundings, options: {
        port: number;
        settings: Settings;
        flags: ReadonlyMap<string, $platform.Property>;
    });
    get address(): string;
    get knownBrokers(): number[];
    coordinatorPartition(kind: CoordinatedKind, id: string): {
        topic: string;
        partition: number;
    };
    protected newDialect(): KafkaDialect;
    protected run(world: World, onFailure: (error: Error) => void): Promise<$broker.KafkaBroker>;
}
export declare class EmbeddedServer extends Member {
    readonly id: number;
    readonly ports: ServerPorts;
    protected readonly known: {
        requests: ReadonlySet<string>;
        errors: ReadonlySet<string>;
    };
    constructor(id: number, surroundings: Surroundings, options: {
        ports: ServerPorts;
        ensemble: readonly ServerPorts[];
        settings: Settings;
    });
    get address(): string;
    get role(): string | null;
    protected newDialect(): ZooKeeperDialect;
    protected run(world: World, onFailure: (error: Error) => void): Promise<$zookeeper_server.ZooKeeperServer>;
}
export interface Endpoint {
    readonly name: string;
    gate(wire: Wire): RequestGate;
}
export interface Ends {
    toServer: (chunk: Buffer) => void;
    toClient: (bytes: Uint8Array) => void;
    cut: () => void;
    seen: (request: string) => void;
}
export type Environment = Readonly<Record<string, string>>;
export interface Fault {
    error?: string;
    delayMs?: number;
    disconnect?: boolean;
    dropResponse?: boolean;
    times?: number;
}
export type FaultName = (typeof faultNames)[number];
export declare class Faults {
    add(request: string, fault: Fault): () => void;
    take(request: string): Fault | null;
    clear(): void;
}
export interface GroupState {
    id: string;
    state: string;
    members: string[];
    lag: number;
}
export type HttpHandler = (request: Request) => Response | Promise<Response>;
export declare class KafkaDialect implements Dialect {
    client: string;
    read(frame: Buffer): SeenRequest;
    isAnswer(): boolean;
}
export declare abstract class Member<Request extends string = string> implements Endpoint {
    readonly name: string;
    protected readonly surroundings: Surroundings;
    constructor(name: string, surroundings: Surroundings);
    protected abstract run(world: World, onFailure: (error: Error) => void): Promise<Server>;
    protected abstract newDialect(): Dialect;
    protected abstract readonly known: {
        requests: ReadonlySet<string>;
        errors: ReadonlySet<string>;
    };
    protected get folder(): string;
    get isRunning(): boolean;
    get log(): string;
    start(): Promise<void>;
    stop(): Promise<void>;
    kill(): Promise<void>;
    restart(): Promise<void>;
    erase(): Promise<void>;
    pause(): void;
    resume(): void;
    disconnect(): void;
    reconnect(): void;
    inject(request: Request, fault: Fault): () => void;
    recover(): Promise<void>;
    gate(wire: Wire): RequestGate;
}
export interface ModuleOptions<Exports> {
    instances?: number;
    cwd?: URL | string;
    env?: Environment | ((context: ProcessContext) => Environment);
    mocks?: Readonly<Record<string, unknown>>;
    start?: (exports: Exports, context: ProcessContext) => unknown;
}
export declare class MovableClock implements $platform.Clock {
    constructor();
    monotonicMs(): number;
    wallMs(): number;
    soon(task: () => void): void;
    after(delayMs: number, task: () => void): $platform.Timer;
    every(intervalMs: number, task: () => void): $platform.Timer;
    step(ms: number): void;
    setForward(ms: number): void;
    rearm(): void;
    stop(): void;
}
export interface NewRecord {
    key?: Content;
    value: Content;
    headers?: Readonly<Record<string, Content>>;
    partition?: number;
    timestampMs?: number;
}
export interface NewTopic {
    partitions?: number;
    replicationFactor?: number;
    configs?: Readonly<Record<string, string>>;
}
export interface ProcessContext {
    readonly bootstrapServers: string[];
    readonly zookeeperConnect: string;
    readonly instance: number;
}
export declare class ProcessLife {
    constructor(activity: Activity);
    get isOver(): boolean;
    run(task: () => void): void;
    pause(): void;
    resume(): void;
    onEnd(task: () => void): void;
    end(): Promise<void>;
    clock(clock: $platform.Clock): $platform.Clock;
    disk(disk: $platform.Disk): $platform.Disk;
}
export type Program = (context: ProcessContext) => unknown;
export type ReadOptions = Omit<ConsumeOptions, 'timeoutMs'> & WaitOptions;
export declare class RequestGate {
    constructor(dialect: Dialect, faults: Faults, clock: $platform.Clock, ends: Ends);
    get client(): string;
    receive(chunk: Buffer): void;
    sent(bytes: Uint8Array): boolean;
}
export interface SeenRequest {
    name: string;
    isAnswered: boolean;
    refusal: (error: string) => Uint8Array;
}
export interface Server {
    stop(): Promise<void>;
}
export interface ServerPorts {
    client: number;
    quorum: number;
    election: number;
}
export type Settings = Readonly<Record<string, string | number | boolean>>;
export interface Simulation {
    process(name: string, module: URL | string): void;
    process<Exports = any>(name: string, options: ModuleOptions<Exports>, module: URL | string): void;
    process(name: string, program: Program): void;
    process(name: string, options: {
        instances?: number;
    }, program: Program): void;
    wrap<T extends object>(name: string, target: T, options?: {
        faults?: readonly CallFault[];
    }): Wrapped<T>;
    http(origin: string, handler: HttpHandler, options?: {
        faults?: readonly CallFault[];
    }): void;
    readonly schemas: $kafka_client.SchemaRegistry;
    createTopic(name: string, options?: NewTopic): Promise<void>;
    produce(topic: string, records: readonly (NewRecord | string | Uint8Array)[]): Promise<void>;
    consume(topic: string, options?: ReadOptions & {
        raw?: false;
    }): Promise<StoredRecord[]>;
    consume<K, V>(topic: $kafka_client.Topic<K, V>, options?: ReadOptions & {
        raw?: false;
    }): Promise<DecodedRecord<K, V>[]>;
    consume(topic: string, options: ReadOptions & {
        raw: true;
    }): Promise<StoredRecord<Buffer>[]>;
    untilCaughtUp(group: string, options?: WaitOptions): Promise<void>;
    until(condition: () => unknown, options?: WaitOptions): Promise<void>;
    elapse(ms: number): Promise<void>;
}
export interface SimulationOptions {
    brokers?: number;
    servers?: number;
    brokerSettings?: Settings;
    serverSettings?: Settings;
    runs?: number;
    faults?: readonly FaultName[];
    seed?: string | undefined;
    timeline?: 'relevant' | 'full';
}
export interface StoredRecord<T = string> {
    partition: number;
    offset: number;
    timestampMs: number;
    key: T | null;
    value: T | null;
    headers: Record<string, T | null>;
}
export interface Surroundings {
    folder: string;
    clock: MovableClock;
    activity: Activity;
    wiring: Wiring;
}
export type Test = (sim: Simulation) => unknown;
export declare class TestCluster implements AsyncDisposable {
    readonly brokers: EmbeddedBroker[];
    readonly servers: EmbeddedServer[];
    constructor(folder: string, startedAt: string);
    get bootstrapServers(): string[];
    get schemaRegistry(): string;
    get access(): {
        username: string;
        password: string;
        ca: string;
    } | null;
    get zookeeperConnect(): string;
    broker(id: number): EmbeddedBroker;
    server(id: number): EmbeddedServer;
    get leader(): EmbeddedServer;
    createTopic(name: string, options?: NewTopic): Promise<void>;
    produce(topic: string, records: readonly (NewRecord | string | Uint8Array)[]): Promise<void>;
    consume(topic: string, options?: ConsumeOptions & {
        raw?: false;
    }): Promise<StoredRecord[]>;
    consume<K, V>(topic: $kafka_client.Topic<K, V>, options?: ConsumeOptions & {
        raw?: false;
    }): Promise<DecodedRecord<K, V>[]>;
    consume(topic: string, options: ConsumeOptions & {
        raw: true;
    }): Promise<StoredRecord<Buffer>[]>;
    topics(): Promise<TopicState[]>;
    groups(): Promise<GroupState[]>;
    znodes(path?: string): Promise<Record<string, string>>;
    untilCaughtUp(group: string, options?: {
        timeoutMs?: number;
    }): Promise<void>;
    moveLeader(topic: string, partition?: number): Promise<number>;
    moveCoordinator(id: string, kind?: CoordinatedKind): Promise<number>;
    elapse(ms: number): Promise<void>;
    reset(): Promise<void>;
    stop(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface TopicState {
    name: string;
    partitions: {
        leader: number;
        replicas: number[];
        isr: number[];
        firstOffset: number;
        nextOffset: number;
    }[];
}
export interface WaitOptions {
    timeoutMs?: number;
}
export declare class Wire implements $platform.Connection {
    readonly owner: Endpoint;
    readonly remote: $platform.Address;
    readonly local: $platform.Address;
    readonly peerName: string | undefined;
    readonly formerPeerName: string | undefined;
    onData: (chunk: Buffer) => void;
    onClose: (error: Error | null) => void;
    onDrain: () => void;
    onEnd: () => void;
    sentBytes: number;
    receivedBytes: number;
    constructor(options: WireOptions);
    get peer(): string | null;
    get isReading(): boolean;
    get isFromOutside(): boolean;
    get client(): string;
    get pendingBytes(): number;
    write(bytes: Uint8Array, onDone?: () => void): boolean;
    writeNow(bytes: Uint8Array): boolean;
    writeUnseen(bytes: Uint8Array): void;
    pause(): void;
    resume(): void;
    setCut(isCut: boolean): void;
    end(): void;
    destroy(): void;
}
export interface WireOptions {
    owner: Endpoint;
    life: ProcessLife;
    connection: $platform.Connection;
    isIncoming: boolean;
    peer: () => string | null;
}
export declare class Wiring {
    constructor(network: $platform.Network);
    reserve(owner: string): Promise<number>;
    network(owner: Endpoint, life: ProcessLife, clock: $platform.Clock): $platform.Network;
    setCutOff(member: string, isCutOff: boolean): void;
    get hasBytesUnderWay(): boolean;
    get clients(): {
        client: string;
        member: string;
    }[];
    close(): Promise<void>;
}
export interface World {
    clock: $platform.Clock;
    disk: $platform.Disk;
    network: $platform.Network;
    random: $platform.Random;
    log: $platform.Log;
}
export type Wrapped<T> = T extends (...args: never[]) => unknown ? Asynchronous<T> : {
    [K in keyof T]: Asynchronous<T[K]>;
};
export declare class ZooKeeperDialect implements Dialect {
    client: string;
    read(frame: Buffer): SeenRequest;
    isAnswer(head: Buffer, length: number): boolean;
}
export declare const callFaults: readonly ['dropResponse', 'error', 'delay'];
export declare const faultNames: readonly ['kill', 'restart', 'pause', 'disconnect', 'duplicate', 'failover', 'dropResponse', 'error', 'delay'];
export declare function simulate(test: Test): Promise<void>;
export declare function simulate(options: SimulationOptions, test: Test): Promise<void>;
export declare function startCluster(options?: ClusterOptions): Promise<TestCluster>;
export declare function useCluster(options?: ClusterOptions): () => TestCluster;
export declare function useCluster$node_test(options?: ClusterOptions): () => TestCluster;
export declare function useCluster$vitest(options?: ClusterOptions): () => TestCluster;
