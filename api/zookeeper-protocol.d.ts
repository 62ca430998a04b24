import * as $bytes from './bytes.js';
export type Acl = Infer<typeof acl>;
export type ClientInfo = Infer<typeof clientInfo>;
export interface Credentials {
    readonly username: string;
    readonly password: string;
}
export type ErrorName = keyof typeof errorCode;
export type Fields = Readonly<Record<string, Type<any>>>;
export type Infer<R> = R extends Type<infer T> ? T : never;
export interface JuteRecord<F extends Fields> extends Type<{
    -readonly [N in keyof F]: Infer<F[N]>;
}> {
    readonly name: string;
    readonly fields: F;
}
export type Shape = {
    kind: 'int' | 'long' | 'boolean' | 'buffer';
} | {
    kind: 'string' | 'nullable string';
} | {
    kind: 'vector' | 'nullable vector';
    element: Type<unknown>;
} | {
    kind: 'record';
    name: string;
    fields: Fields;
};
export type Stat = Infer<typeof stat>;
export interface Type<T> {
    readonly shape: Shape;
    readonly minBytes: number;
    read(reader: $bytes.ByteReader): T;
    write(writer: $bytes.ByteWriter, value: T): void;
}
export declare class ZooKeeperError extends Error {
    name: string;
    readonly code: number;
    readonly codeName: ErrorName | `ERROR_${number}`;
    readonly path: string | null;
    constructor(code: number, path?: string | null, options?: ErrorOptions & {
        detail?: string;
    });
}
export declare const acl: JuteRecord<{
    perms: Type<number>;
    id: JuteRecord<{
        scheme: Type<string | null>;
        id: Type<string | null>;
    }>;
}>;
export declare const clientInfo: JuteRecord<{
    authScheme: Type<string>;
    user: Type<string>;
}>;
export declare const errorCode: {
    readonly OK: 0;
    readonly SYSTEMERROR: -1;
    readonly RUNTIMEINCONSISTENCY: -2;
    readonly DATAINCONSISTENCY: -3;
    readonly CONNECTIONLOSS: -4;
    readonly MARSHALLINGERROR: -5;
    readonly UNIMPLEMENTED: -6;
    readonly OPERATIONTIMEOUT: -7;
    readonly BADARGUMENTS: -8;
    readonly NEWCONFIGNOQUORUM: -13;
    readonly RECONFIGINPROGRESS: -14;
    readonly UNKNOWNSESSION: -12;
    readonly APIERROR: -100;
    readonly NONODE: -101;
    readonly NOAUTH: -102;
    readonly BADVERSION: -103;
    readonly NOCHILDRENFOREPHEMERALS: -108;
    readonly NODEEXISTS: -110;
    readonly NOTEMPTY: -111;
    readonly SESSIONEXPIRED: -112;
    readonly INVALIDCALLBACK: -113;
    readonly INVALIDACL: -114;
    readonly AUTHFAILED: -115;
    readonly SESSIONMOVED: -118;
    readonly NOTREADONLY: -119;
    readonly EPHEMERALONLOCALSESSION: -120;
    readonly NOWATCHER: -121;
    readonly REQUESTTIMEOUT: -122;
    readonly RECONFIGDISABLED: -123;
    readonly SESSIONCLOSEDREQUIRESASLAUTH: -124;
    readonly QUOTAEXCEEDED: -125;
    readonly THROTTLEDOP: -127;
};
export declare const openAcl: readonly Acl[];
export declare const stat: JuteRecord<{
    czxid: Type<bigint>;
    mzxid: Type<bigint>;
    ctime: Type<bigint>;
    mtime: Type<bigint>;
    version: Type<number>;
    cversion: Type<number>;
    aversion: Type<number>;
    ephemeralOwner: Type<bigint>;
    dataLength: Type<number>;
    numChildren: Type<number>;
    pzxid: Type<bigint>;
}>;
