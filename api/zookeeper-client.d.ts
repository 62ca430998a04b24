import * as $bytes from './bytes.js';
import * as $platform from './platform.js';
import * as $zookeeper_protocol from './zookeeper-protocol.js';
export interface Ancestor {
    readonly path: string;
    readonly acl: readonly $zookeeper_protocol.Acl[];
}
export interface ClientAccess {
    readonly sasl: $zookeeper_protocol.Credentials | null;
    readonly kerberos?: $platform.KerberosOptions;
    readonly tls: (() => Promise<$platform.TlsClient>) | null;
    readonly acl?: readonly $zookeeper_protocol.Acl[];
}
export type ClientTls = TlsOptions | (() => Promise<$platform.TlsClient>) | null;
export interface ConnectString {
    hosts: $platform.Address[];
    chroot: string;
}
export interface CreateOptions {
    mode?: Mode | undefined;
    acl?: readonly $zookeeper_protocol.Acl[] | undefined;
    ttlMs?: number | undefined;
    parents?: boolean | 'container' | undefined;
    isOfRecipe?: boolean | undefined;
}
export type Data = Buffer | string | null;
export interface Deadline {
    timeoutMs?: number;
    signal?: AbortSignal;
}
export type Defaults = Record<string, Setting | object>;
export interface DependentBody {
    readonly parents: readonly string[];
    encode(parents: Parents): Buffer;
}
export declare class Held implements AsyncDisposable {
    readonly token: bigint;
    readonly signal: AbortSignal;
    readonly earlySignal: AbortSignal;
    readonly workSignal: AbortSignal;
    constructor(zk: ZooKeeper, node: QueueNode);
    release(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface Logger {
    warn(message: string): void;
    info?(message: string): void;
    debug?(message: string): void;
}
export type Mode = 'persistent' | 'ephemeral' | 'persistent-sequential' | 'ephemeral-sequential' | 'container';
export declare class MultiError extends $zookeeper_protocol.ZooKeeperError {
    name: string;
    readonly errors: readonly number[];
    readonly failedIndex: number;
    constructor(errors: readonly number[], operations: readonly Operation[]);
}
export type NodeEvent = 'NodeCreated' | 'NodeDeleted' | 'NodeDataChanged' | 'NodeChildrenChanged';
export type Operation = {
    op: 'create';
    path: string;
    data?: Buffer | string | null;
    mode?: CreateOptions['mode'];
    acl?: readonly $zookeeper_protocol.Acl[];
    ttlMs?: number;
    isOfRecipe?: boolean | undefined;
} | {
    op: 'delete';
    path: string;
    version?: number;
} | {
    op: 'setData';
    path: string;
    data: Buffer | string | null;
    version?: number;
} | {
    op: 'check';
    path: string;
    version?: number;
};
export interface OperationResult {
    op: Operation['op'];
    path: string;
    stat: $zookeeper_protocol.Stat | null;
}
export type Parents = ReadonlyMap<string, Ancestor>;
export declare class Presence implements AsyncDisposable {
    readonly path: string;
    private constructor();
    static create(zk: ZooKeeper, path: string, data: string): Promise<Presence>;
    get isReplaced(): boolean;
    update(data: string): Promise<void>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export type Properties = ReadonlyMap<string, $platform.Property>;
export interface QueueNode {
    parent: string;
    name: string;
    path: string;
    czxid: bigint;
    sessionId?: bigint;
}
export type ReadFile = (path: string) => Promise<Buffer>;
export type RemovedEvent = 'DataWatchRemoved' | 'ChildWatchRemoved' | 'PersistentWatchRemoved';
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
export declare class ServiceDirectory<Payload = unknown> {
    constructor(zk: ZooKeeper, path: string, options?: {
        payloadClass?: string | null;
    });
    register(service: Pick<ServiceInstance<Payload>, 'name' | 'address' | 'port'> & Partial<ServiceInstance<Payload>> & {
        enabled?: boolean;
    }): Promise<Presence>;
    find(name: string, options?: Deadline): Promise<ServiceInstance<Payload>>;
    noteError({ name, id }: Pick<ServiceInstance, 'name' | 'id'>, { pauseMs }?: {
        pauseMs?: number;
    }): void;
    follow(name: string, options?: {
        signal?: AbortSignal;
    }): AsyncGenerator<ServiceInstance<Payload>[], void, void>;
    names(): Promise<string[]>;
}
export interface ServiceInstance<Payload = unknown> {
    name: string;
    id: string;
    address: string;
    port: number;
    payload: Payload | null;
}
export declare abstract class SessionClient implements AsyncDisposable {
    protected readonly hasExtensions: boolean;
    protected readonly acl: readonly $zookeeper_protocol.Acl[] | undefined;
    protected readonly watches: WatchRegistry;
    constructor(options: ZooKeeperOptions);
    protected get followsParents(): boolean;
    get state(): State;
    get sessionId(): bigint;
    get session(): SessionSecret | null;
    get sessionTimeoutMs(): number;
    get isReadOnly(): boolean;
    get server(): $platform.Address | null;
    get lastZxid(): bigint;
    onState(listener: (state: State) => void): () => void;
    connected(timeoutMs?: number): Promise<void>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
    addAuth(scheme: string, auth: string | Buffer): Promise<void>;
    protected request<T>(op: number, path: string | null, body: Buffer, read: (reader: $bytes.ByteReader) => T, outcome?: (code: number) => T | undefined, dependent?: DependentBody): Promise<T>;
    retry<T>(work: () => Promise<T>, forMs?: number): Promise<T>;
    protected reconnect(reason: string): void;
    protected full(path: string): string;
    protected own(path: string): string;
}
export interface SessionSecret {
    id: bigint;
    password: Buffer;
}
export type Setting = string | number | boolean;
export type SettingsOf<D extends Defaults> = {
    readonly [K in keyof D]: D[K] extends ValidatedSetting<infer T> ? T : Widened<D[K]>;
};
export declare class SharedConfig<D extends Defaults> implements AsyncDisposable {
    private constructor();
    static open<const D extends Defaults>(zk: ZooKeeper, path: string, defaults: D, options?: {
        ignoresInvalid?: boolean;
    }): Promise<SharedConfig<D>>;
    get values(): SettingsOf<D>;
    onChange(listener: (values: SettingsOf<D>) => void): () => void;
    set(changes: Partial<SettingsOf<D>>): Promise<void>;
    compareAndSet(expected: Partial<SettingsOf<D>>, changes: Partial<SettingsOf<D>>): Promise<boolean>;
    update(change: (values: SettingsOf<D>) => Partial<SettingsOf<D>>): Promise<void>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export type State = 'connecting' | 'connected' | 'expired' | 'auth-failed' | 'closed';
export type Term = Held;
export interface TlsOptions {
    ca?: string | undefined;
    cert?: string | undefined;
    key?: string | undefined;
}
export declare class TreeCache implements AsyncDisposable {
    private constructor();
    static open(zk: ZooKeeper, path: string, options?: {
        maxDepth?: number;
    }): Promise<TreeCache>;
    get size(): number;
    get(path: string): Znode | null;
    childrenOf(path: string): ReadonlyMap<string, Znode>;
    entries(): IterableIterator<[string, Znode]>;
    onChange(listener: (change: TreeChange) => void): () => void;
    sync(): Promise<void>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export interface TreeChange extends Znode {
    type: 'created' | 'changed' | 'deleted';
    path: string;
}
export declare class UnknownOutcomeError extends $zookeeper_protocol.ZooKeeperError {
    item: Buffer | null;
    constructor(path: string, reason: string, cause?: unknown);
}
export declare class ValidatedSetting<T> {
    readonly schema: Schema<T>;
    readonly byDefault: T;
    constructor(schema: Schema<T>, byDefault: T);
}
export interface WaitOptions {
    timeoutMs?: number;
    signal?: AbortSignal;
    owner?: string;
}
export interface WatchEvent {
    type: NodeEvent | RemovedEvent;
    path: string;
    zxid: bigint;
}
export type WatchKind = 'data' | 'exist' | 'child' | 'persistent' | 'persistentRecursive';
export type WatchListener = (event: WatchEvent) => void;
export declare class WatchRegistry {
    add(kind: WatchKind, path: string, listener: WatchListener): void;
    remove(kinds: readonly WatchKind[], path: string, only: WatchListener | null): {
        type: RemovedEvent;
        listener: WatchListener;
    }[];
    hasOthers(kind: WatchKind, path: string, listener: WatchListener): boolean;
    fire(type: NodeEvent, path: string): Set<WatchListener>;
    registrations(relativeZxid: bigint, chroot: string): {
        op: number;
        body: Buffer;
    }[];
}
export type WatcherKind = 'children' | 'data' | 'any' | 'persistent' | 'persistent-recursive';
export type Widened<T> = T extends string ? string : T extends number ? number : T extends boolean ? boolean : T extends readonly (infer Item)[] ? readonly Widened<Item>[] : {
    readonly [K in keyof T]: Widened<T[K]>;
};
export interface Znode {
    data: Buffer | null;
    stat: $zookeeper_protocol.Stat;
}
export declare class ZooKeeper extends SessionClient {
    static connect(connect: string, options?: Omit<ZooKeeperOptions, 'connect'> & {
        timeoutMs?: number;
    }): Promise<ZooKeeper>;
    create(path: string, data?: Data, options?: CreateOptions): Promise<{
        path: string;
        stat: $zookeeper_protocol.Stat;
    }>;
    createRecursive(path: string, data?: Data, acl?: readonly $zookeeper_protocol.Acl[]): Promise<void>;
    delete(path: string, version?: number): Promise<void>;
    deleteRecursive(path: string): Promise<void>;
    getData(path: string, options?: {
        watch?: WatchListener | undefined;
    }): Promise<{
        data: Buffer | null;
        stat: $zookeeper_protocol.Stat;
    }>;
    exists(path: string, options?: {
        watch?: WatchListener | undefined;
    }): Promise<$zookeeper_protocol.Stat | null>;
    getChildren(path: string, options?: {
        watch?: WatchListener | undefined;
    }): Promise<{
        children: string[];
        stat: $zookeeper_protocol.Stat;
    }>;
    setData(path: string, data: Data, version?: number): Promise<$zookeeper_protocol.Stat>;
    getAcl(path: string): Promise<{
        acl: $zookeeper_protocol.Acl[];
        stat: $zookeeper_protocol.Stat;
    }>;
    setAcl(path: string, acl: readonly $zookeeper_protocol.Acl[], aversion?: number): Promise<$zookeeper_protocol.Stat>;
    multi(operations: readonly Operation[]): Promise<OperationResult[]>;
    sync(path?: string): Promise<void>;
    getEphemerals(prefix?: string): Promise<string[]>;
    getAllChildrenNumber(path: string): Promise<number>;
    whoAmI(): Promise<$zookeeper_protocol.ClientInfo[]>;
    reconfig(change: {
        joining?: string | null;
        leaving?: string | null;
        members?: string | null;
        fromConfig?: bigint;
    }): Promise<{
        data: Buffer | null;
        stat: $zookeeper_protocol.Stat;
    }>;
    childrenPages(path: string, size?: number): AsyncGenerator<string[], void, void>;
    addWatch(path: string, mode: 'persistent' | 'persistent-recursive', listener: WatchListener): Promise<void>;
    removeWatches(path: string, kind: WatcherKind, listener?: WatchListener | null, { isLocal }?: {
        isLocal?: boolean | undefined;
    }): Promise<void>;
    followData(path: string, options?: {
        signal?: AbortSignal;
    }): AsyncGenerator<{
        data: Buffer | null;
        stat: $zookeeper_protocol.Stat;
    } | null, void, void>;
    followChildren(path: string, options?: {
        signal?: AbortSignal;
    }): AsyncGenerator<string[] | null, void, void>;
}
export interface ZooKeeperOptions {
    connect: string;
    sessionTimeoutMs?: number;
    network?: $platform.Network;
    clock?: $platform.Clock;
    random?: $platform.Random;
    logger?: Logger | false | undefined;
    log?: $platform.Log;
    maxRequestBytes?: number | undefined;
    readOnly?: boolean;
    acl?: readonly $zookeeper_protocol.Acl[] | undefined;
    auth?: readonly {
        scheme: string;
        auth: string | Buffer;
    }[];
    sasl?: $zookeeper_protocol.Credentials | null | undefined;
    kerberos?: $platform.KerberosOptions | null | undefined;
    tls?: ClientTls | boolean | undefined;
    session?: SessionSecret;
    renewsSession?: boolean;
    hasExtensions?: boolean;
}
export declare function acquireLease(zk: ZooKeeper, path: string, count: number, options?: WaitOptions): Promise<Held>;
export declare function acquireLock(zk: ZooKeeper, path: string, options?: WaitOptions): Promise<Held>;
export declare function acquireReadLock(zk: ZooKeeper, path: string, options?: WaitOptions): Promise<Held>;
export declare function acquireWriteLock(zk: ZooKeeper, path: string, options?: WaitOptions): Promise<Held>;
export declare function addToCounter(zk: ZooKeeper, path: string, amount: bigint): Promise<bigint>;
export declare function addToQueue(zk: ZooKeeper, path: string, item: Buffer | string): Promise<void>;
export declare function awaitBarrier(zk: ZooKeeper, path: string, options?: Deadline): Promise<void>;
export declare function candidatesOf(zk: ZooKeeper, path: string): Promise<string[]>;
export declare function enterDoubleBarrier(zk: ZooKeeper, path: string, name: string, count: number, options?: Deadline): Promise<void>;
export declare function fourLetterWord(address: $platform.Address, word: string, options: {
    network: $platform.Network;
    clock: $platform.Clock;
    timeoutMs: number;
    maxBytes?: number;
    tls?: ClientTls | undefined;
}): Promise<string>;
export declare function isAccessFlag(key: string): boolean;
export declare function joinGroup(zk: ZooKeeper, path: string, name: string, data?: string): Promise<Presence>;
export declare function leadershipOf(zk: ZooKeeper, path: string, candidate: string, options?: {
    signal?: AbortSignal;
}): AsyncGenerator<Term, void, void>;
export declare function leaveDoubleBarrier(zk: ZooKeeper, path: string, name: string, options?: Deadline): Promise<void>;
export declare function membersOf(zk: ZooKeeper, path: string, options?: {
    signal?: AbortSignal;
}): AsyncGenerator<ReadonlyMap<string, string>, void, void>;
export declare function parseConnectString(text: string): ConnectString;
export declare function readAccess(properties: Properties, readFile: ReadFile): Promise<ClientAccess>;
export declare function readCounter(zk: ZooKeeper, path: string): Promise<bigint>;
export declare function removeBarrier(zk: ZooKeeper, path: string): Promise<void>;
export declare function setBarrier(zk: ZooKeeper, path: string): Promise<void>;
export declare function setting<T>(schema: Schema<T>, byDefault: NoInfer<T>): ValidatedSetting<T>;
export declare function takeFromQueue(zk: ZooKeeper, path: string, options?: {
    signal?: AbortSignal;
}): AsyncGenerator<Buffer, void, void>;
