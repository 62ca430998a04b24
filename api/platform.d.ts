export interface Address {
    host: string;
    port: number;
}
export interface Clock {
    wallMs(): number;
    monotonicMs(): number;
    soon(task: () => void): void;
    after(delayMs: number, task: () => void): Timer;
    every(intervalMs: number, task: () => void): Timer;
}
export interface Connection {
    readonly remote: Address;
    readonly local: Address;
    readonly peerName?: string | undefined;
    readonly formerPeerName?: string | undefined;
    isCertifiedAs?(host: string): boolean;
    replaceAfterMs?: number;
    onData: (chunk: Buffer) => void;
    receiveInto?(receiver: Receiver): void;
    onClose: (error: Error | null) => void;
    onDrain: () => void;
    write(bytes: Uint8Array, onDone?: () => void): boolean;
    writeNow(bytes: Uint8Array): boolean;
    sendFile?(head: Uint8Array, part: FilePart): number;
    sendFileInBackground?(head: Uint8Array, part: FilePart): Promise<number>;
    readonly pendingBytes: number;
    readonly unwrittenBytes?: number;
    readonly unacknowledgedBytes?: number | undefined;
    readonly isEncrypted?: boolean;
    pause(): void;
    resume(): void;
    end(): void;
    destroy(): void;
}
export interface Disk {
    readonly maxOpenFiles?: number | undefined;
    readonly mayIgnoreCase?: boolean | undefined;
    open(path: string, mode: 'read' | 'read-write' | 'append-or-create' | 'create'): Promise<DiskFile>;
    readFile(path: string): Promise<Buffer>;
    replaceFile(path: string, content: string | Uint8Array, options?: {
        isSecret?: boolean;
    }): Promise<void>;
    allocate?(path: string, sizeBytes: number): Promise<void>;
    setModified?(path: string, modifiedMs: number): Promise<void>;
    rename(from: string, to: string): Promise<void>;
    remove(path: string): Promise<void>;
    removeTree(path: string): Promise<void>;
    makeDirectory(path: string): Promise<void>;
    list(path: string): Promise<string[] | null>;
    stat(path: string): Promise<{
        sizeBytes: number;
        modifiedMs: number;
        isDirectory: boolean;
    } | null>;
    statAll?(folder: string): Promise<Map<string, {
        sizeBytes: number;
        modifiedMs: number;
    }>>;
    syncDirectory(path: string): Promise<void>;
    space(path: string): Promise<{
        totalBytes: number;
        usableBytes: number;
    }>;
    fileSystemId?(path: string): Promise<string>;
    lock(path: string): Promise<FileLock>;
    isolated?(timeoutMs: number): FileAccess;
    fileId?(path: string): Promise<string>;
    realPath?(path: string): Promise<string>;
}
export interface DiskFile {
    write(buffers: readonly Uint8Array[], position: number): Promise<void>;
    writeNow?(buffers: readonly Uint8Array[], position: number): boolean;
    writeDurably(buffers: readonly Uint8Array[], position: number): Promise<void>;
    read(into: Uint8Array, position: number): Promise<number>;
    sync(): Promise<void>;
    truncate(sizeBytes: number): Promise<void>;
    size(): Promise<number>;
    close(): Promise<void>;
}
export type FileAccess = Pick<Disk, 'open' | 'rename' | 'remove' | 'makeDirectory' | 'list' | 'stat' | 'syncDirectory'>;
export interface FileLock {
    release(): void;
}
export interface FilePart {
    readonly file: DiskFile;
    readonly position: number;
    readonly length: number;
}
export interface HostCheck {
    knownHosts(): readonly string[];
    onMismatch(address: string, problem: string): void;
}
export interface KerberosOptions {
    readonly principal?: string | undefined;
    readonly keytab?: string | boolean | undefined;
    readonly ticketCache?: string | boolean | undefined;
    readonly serviceName?: string | undefined;
    readonly canonicalizeHostName?: boolean | undefined;
    readonly krb5Conf?: string | undefined;
    readonly kinitCommand?: string | undefined;
    readonly renewWindowFactor?: number | undefined;
    readonly renewJitter?: number | undefined;
    readonly minTimeBeforeReloginMs?: number | undefined;
}
export interface Listener {
    readonly address: Address;
    readonly ip?: string;
    close(): Promise<void>;
    replaceIdentity?(identity: TlsIdentity): void;
}
export interface Log {
    error(message: string, error?: unknown): void;
    warn(message: string, error?: unknown): void;
    info(message: string, error?: unknown): void;
    debug(message: string, error?: unknown): void;
    readonly isDebugEnabled: boolean;
    readonly levels: LogLevels;
    named(name: string): Log;
}
export declare class LogLevels {
}
export interface Network {
    listen(address: Address, onConnection: (connection: Connection) => void, options?: {
        tls?: TlsServer | undefined;
        admit?: (host: string) => boolean | Promise<boolean>;
    }): Promise<Listener>;
    connect(address: Address, options: {
        timeoutMs: number;
        tls?: TlsClient | undefined;
        signal?: AbortSignal | undefined;
    }): Promise<Connection>;
}
export interface Property {
    value: string;
    where: string;
    misread?: string;
    isGarbled?: true;
    resolved?: ReadonlyMap<string, string>;
}
export interface Random {
    below(bound: number): number;
    bytes(count: number): Buffer;
}
export interface Receiver {
    room(): Buffer;
    received(byteCount: number): void;
}
export interface Timer {
    cancel(): void;
}
export interface TlsClient extends TlsIdentity {
    readonly checksHost: boolean;
    readonly hostMismatchFix?: string;
}
export interface TlsIdentity {
    readonly key: string | null;
    readonly certificates: readonly string[];
    readonly trusted: readonly string[] | null;
    readonly versions: readonly string[];
    readonly ciphers: readonly string[];
    readonly trustWarnings?: readonly string[];
}
export interface TlsServer extends TlsIdentity {
    readonly clientAuth: 'none' | 'requested' | 'required';
    readonly admitsPlain?: boolean;
    readonly current?: TlsIdentity;
    readonly hostCheck?: HostCheck | undefined;
    onRefused(host: string, problem: string): void;
}
