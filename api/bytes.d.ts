import * as $node_buffer from 'node:buffer';
export declare class ByteReader {
    readonly buffer: Buffer;
    position: number;
    readonly end: number;
    elementsLeft: number;
    constructor(buffer: Buffer, position?: number, end?: number);
    get remaining(): number;
    advance(count: number, what: string): number;
    int8(): number;
    uint8(): number;
    boolean(): boolean;
    int16(): number;
    uint16(): number;
    int32(): number;
    uint32(): number;
    int64(): bigint;
    int64At(at: number): bigint;
    safeInt64(): number;
    clampedInt64(): number;
    float64(): number;
    unsignedVarint(): number;
    varint(): number;
    varlong(): number;
    slice(length: number, what?: string): Buffer;
    utf8(length: number, what?: string): string;
    commonUtf8(length: number): string;
}
export declare class ByteWriter {
    constructor(capacity?: number);
    get length(): number;
    reserve(count: number): number;
    int8(value: number): void;
    uint8(value: number): void;
    boolean(value: boolean): void;
    int16(value: number): void;
    uint16(value: number): void;
    int32(value: number): void;
    uint32(value: number): void;
    int64(value: bigint): void;
    safeInt64(value: number): void;
    float64(value: number): void;
    unsignedVarint(value: number): void;
    varint(value: number): void;
    varlong(value: number): void;
    bytes(value: Uint8Array): void;
    copyView(source: DataView, start: number, end: number): void;
    copy(source: $node_buffer.Buffer, start: number, end: number): void;
    utf8(value: string, knownLength?: number): void;
    patchInt32(position: number, value: number): void;
    patchInt64(position: number, value: bigint): void;
    truncate(length: number): void;
    written(from?: number): $node_buffer.Buffer;
    reset(maxBytes?: number): void;
}
export declare class FrameDecoder {
    constructor(maxFrameBytes: number, oversized?: Oversized | null);
    get bufferedBytes(): number;
    get expectedBytes(): number;
    push(chunk: Buffer, onFrame: (frame: Buffer) => void): void;
    locate(chunk: Buffer, onFrame: OnFrame): void;
}
export declare class MalformedBytesError extends Error {
    name: string;
}
export type OnFrame = (bytes: Buffer, start: number, end: number) => void;
export interface Oversized {
    maxBytes: number;
    headBytes: number;
    onFrame: (head: Buffer, length: number) => void;
}
export declare class Span {
    readonly bytes: Buffer;
    readonly start: number;
    readonly end: number;
    constructor(bytes: Buffer, start?: number, end?: number);
    get length(): number;
    reader(): ByteReader;
    slice(): Buffer;
}
export declare function copyBytes(from: DataView, start: number, into: DataView, at: number, length: number): void;
export declare function crc32(bytes: Uint8Array, seed?: number, length?: number): number;
export declare function crc32OfWords(words: Int32Array, length: number, seed?: number): number;
export declare function crc32c(bytes: Uint8Array, seed?: number): number;
export declare function readInt64(bytes: Buffer, at: number): bigint;
export declare function viewOf({ buffer, byteOffset, length }: $node_buffer.Buffer): DataView;
