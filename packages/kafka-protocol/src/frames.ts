import { ByteReader, MalformedBytesError } from '@vivarium/bytes'
import { apiByKey } from './apis.ts'
import { codecOf } from './codec.ts'
import { MessageWriter } from './message-writer.ts'
import {
  type Api,
  type Encodable,
  type Fields,
  type Infer,
  int16,
  int32,
  type StoredRecord,
  string,
  type TypedRecord,
} from './schema.ts'

/** The API key or its version is unknown. */
export class UnsupportedVersionError extends Error {
  override name = 'UnsupportedVersionError'
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number

  constructor(apiKey: number, apiVersion: number, correlationId: number) {
    super(`version ${apiVersion} of API key ${apiKey} is unknown`)
    this.apiKey = apiKey
    this.apiVersion = apiVersion
    this.correlationId = correlationId
  }
}

const requestHeader = {
  apiKey: int16(),
  apiVersion: int16(),
  correlationId: int32(),
  clientId: string({ since: 1, nullableSince: 1, default: null, neverFlexible: true }),
}

/**
 * The rest of a flexible response header, after the correlation id. This object is a shared constant, because
 * the codec cache uses the identity of a fields object as its key.
 */
const onlyTaggedFields = {}

export interface DecodedRequest {
  api: Api
  apiVersion: number
  correlationId: number
  clientId: string | null
  /** Decoded as declared in `api.request`. */
  body: unknown
}

const controlledShutdownKey = 7
const apiVersionsKey = 18

export function isFlexible(api: { flexibleFrom: number | null }, version: number): boolean {
  return api.flexibleFrom !== null && version >= api.flexibleFrom
}

function requestHeaderVersion(api: Api, version: number): number {
  if (api.key === controlledShutdownKey && version === 0) return 0
  return isFlexible(api, version) ? 2 : 1
}

/**
 * The response to ApiVersions always has the oldest header, because the client does not know yet what the
 * broker supports.
 */
function responseHeaderIsFlexible(api: Api, version: number): boolean {
  return api.key !== apiVersionsKey && isFlexible(api, version)
}

/**
 * Maximum number of array elements in a request: enough to tell a broker about 200,000 partitions with three
 * replicas each.
 */
const maxRequestElements = 2_000_000

/**
 * Decodes a request, given without its length prefix. Throws an UnsupportedVersionError or
 * MalformedBytesError.
 */
export function decodeRequest(frame: Buffer): DecodedRequest {
  return decodeRequestWith(frame, readWholeBody)
}

function readWholeBody(reader: ByteReader, api: Api, apiVersion: number): unknown {
  return codecOf(api.request, apiVersion, isFlexible(api, apiVersion)).read(reader)
}

/** Decodes the header of a request, and leaves its body to `readBody`. */
export function decodeRequestWith(frame: Buffer, readBody: typeof readWholeBody): DecodedRequest {
  if (frame.length < 8) throw new MalformedBytesError(`a request of ${frame.length} bytes has no header`)
  const apiKey = frame.readInt16BE(0)
  const apiVersion = frame.readInt16BE(2)
  const api = apiByKey(apiKey)
  if (api === null || apiVersion < api.versions[0] || apiVersion > api.versions[1]) {
    throw new UnsupportedVersionError(apiKey, apiVersion, frame.readInt32BE(4))
  }
  const reader = new ByteReader(frame)
  reader.elementsLeft = maxRequestElements
  const headerVersion = requestHeaderVersion(api, apiVersion)
  const header = codecOf(requestHeader, headerVersion, headerVersion === 2).read(reader)
  const body = readBody(reader, api, apiVersion)
  return {
    api,
    apiVersion,
    correlationId: header.correlationId as number,
    clientId: header.clientId as string | null,
    body,
  }
}

/** Encodes a request with its length prefix. */
export function encodeRequest<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  apiVersion: number,
  header: { correlationId: number; clientId: string | null },
  body: Encodable<Infer<Q>>,
): Buffer {
  const pieces = encodeRequestPieces(api, apiVersion, header, body)
  return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)
}

/** Encodes a request as `encodeRequest` does, but in pieces, so that record batches need not be copied. */
export function encodeRequestPieces<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  apiVersion: number,
  header: { correlationId: number; clientId: string | null },
  body: Encodable<Infer<Q>>,
): Buffer[] {
  const writer = new MessageWriter(256)
  writer.int32(0)
  const headerVersion = requestHeaderVersion(api, apiVersion)
  codecOf(requestHeader, headerVersion, headerVersion === 2).write(writer, {
    apiKey: api.key,
    apiVersion,
    correlationId: header.correlationId,
    clientId: header.clientId,
  })
  codecOf(api.request, apiVersion, isFlexible(api, apiVersion)).write(writer, body as Record<string, unknown>)
  writer.patchInt32(0, writer.totalLength - 4)
  return writer.pieces()
}

/**
 * Encodes a response with its length prefix. The result is a list of buffers, so that record batches need not
 * be copied.
 */
export function encodeResponse<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  apiVersion: number,
  correlationId: number,
  body: Encodable<Infer<R>>,
): Buffer[] {
  const writer = new MessageWriter(512)
  writeResponse(writer, api, apiVersion, correlationId, body)
  return writer.pieces()
}

/** Appends a response with its length prefix to the contents of the writer. */
export function writeResponse<Q extends Fields, R extends Fields>(
  writer: MessageWriter,
  api: Api<Q, R>,
  apiVersion: number,
  correlationId: number,
  body: Encodable<Infer<R>>,
): void {
  const lengthAt = writer.length
  writer.int32(0)
  const start = writer.totalLength
  writer.int32(correlationId)
  if (responseHeaderIsFlexible(api, apiVersion)) writer.unsignedVarint(0)
  codecOf(api.response, apiVersion, isFlexible(api, apiVersion), true).write(writer, body as never)
  writer.patchInt32(lengthAt, writer.totalLength - start)
}

/** Decodes a response, given without its length prefix. */
export function decodeResponse<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  apiVersion: number,
  frame: Buffer,
): { correlationId: number; body: Infer<R> } {
  const reader = new ByteReader(frame)
  const correlationId = reader.int32()
  if (responseHeaderIsFlexible(api, apiVersion)) codecOf(onlyTaggedFields, 0, true).read(reader)
  return {
    correlationId,
    body: codecOf(api.response, apiVersion, isFlexible(api, apiVersion)).read(reader) as Infer<R>,
  }
}

/** Encodes a record for an internal topic. It is prefixed with its version. */
export function encodeStored<F extends Fields>(
  schema: StoredRecord<F>,
  version: number,
  value: Encodable<Infer<F>>,
): Buffer {
  const writer = new MessageWriter(128)
  writer.int16(version)
  return writeFields(writer, schema, version, value as Record<string, unknown>)
}

function writeFields(
  writer: MessageWriter,
  schema: StoredRecord,
  version: number,
  value: Record<string, unknown>,
): Buffer {
  codecOf(schema.fields, version, isFlexible(schema, version)).write(writer, value)
  const pieces = writer.pieces()
  return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)
}

/** Decodes a record of an internal topic. Throws a MalformedBytesError if its version is unknown. */
export function decodeStored<F extends Fields>(
  schema: StoredRecord<F>,
  bytes: Buffer,
): { version: number; value: Infer<F> } {
  const reader = new ByteReader(bytes)
  const version = reader.int16()
  if (version < schema.versions[0] || version > schema.versions[1]) {
    throw new MalformedBytesError(
      `${schema.name} has version ${version}, but only ${schema.versions[0]} to ${schema.versions[1]} are known`,
    )
  }
  return {
    version,
    value: codecOf(schema.fields, version, isFlexible(schema, version)).read(reader) as Infer<F>,
  }
}

/** Version of the frame around typed records. */
const typedFrameVersion = 1

/** Encodes a record prefixed with its type and version. */
export function encodeTyped<F extends Fields>(
  schema: TypedRecord<F>,
  version: number,
  value: Encodable<Infer<F>>,
): Buffer {
  const writer = new MessageWriter(128)
  for (const number of [typedFrameVersion, schema.type, version]) writer.unsignedVarint(number)
  return writeFields(writer, schema, version, value as Record<string, unknown>)
}

/**
 * Decodes a record with the matching schema from `schemas`. Returns null if no schema has the record's type.
 * Throws a MalformedBytesError if the record's version is unknown.
 */
export function decodeTyped<const S extends readonly TypedRecord[]>(
  schemas: S,
  bytes: Buffer,
): { [I in keyof S]: { schema: S[I]; value: Infer<S[I]['fields']> } }[number] | null {
  const reader = new ByteReader(bytes)
  const frameVersion = reader.unsignedVarint()
  if (frameVersion !== typedFrameVersion)
    throw new MalformedBytesError(`the frame of a record has the unknown version ${frameVersion}`)
  const type = reader.unsignedVarint()
  const version = reader.unsignedVarint()
  const schema = schemas.find(each => each.type === type)
  if (schema === undefined) return null
  if (version < schema.versions[0] || version > schema.versions[1])
    throw new MalformedBytesError(`${schema.name} has the unknown version ${version}`)
  const value = codecOf(schema.fields, version, isFlexible(schema, version)).read(reader)
  return { schema, value } as never
}
