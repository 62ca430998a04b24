/**
 * Declares which versions of a message have a field, and how the field is encoded. The options correspond to
 * the options in Kafka's own JSON declarations.
 *
 *     groupInstanceId: string({ since: 3, nullableSince: 3, default: null })
 */
export interface FieldOptions {
  /** First version that has the field. Default: 0. */
  since?: number
  /** Last version that has the field. */
  until?: number
  /** First and last version in which the field may be null. */
  nullableSince?: number
  nullableUntil?: number
  /** Value used in versions that lack the field. Default: 0, false, '', an empty array, or the zero uuid. */
  default?: unknown
  /** From version `taggedSince` on, the field is optional and sent with this number (KIP-482). */
  tag?: number
  taggedSince?: number
  /**
   * Whether the value may be dropped in versions that lack the field. If not, writing a non-default value in
   * such a version throws.
   */
  ignorable?: boolean
  /** Keeps the old encoding in all versions. Only ClientId in the request header needs it. */
  neverFlexible?: boolean
}

export type Kind =
  | 'bool'
  | 'int8'
  | 'int16'
  | 'int32'
  | 'int64'
  | 'float64'
  | 'string'
  | 'uuid'
  | 'bytes'
  | 'records'
  | 'array'
  | 'struct'

/** The declaration of a field with values of type `T`. */
export interface Field<T> {
  readonly kind: Kind
  readonly options: FieldOptions
  /** Type of an array's elements. */
  readonly element?: Field<unknown>
  /** Fields of a struct. */
  readonly fields?: Fields
  readonly _type?: T
}

// biome-ignore lint/suspicious/noExplicitAny: a message has fields of different types; Infer restores the type of each.
export type Fields = Readonly<Record<string, Field<any>>>

export type Infer<F> =
  F extends Field<infer T> ? T : F extends Fields ? { [N in keyof F]: Infer<F[N]> } : never

/**
 * The values accepted for encoding. Missing fields get their defaults, and bytes may be a list of buffers.
 */
export type Encodable<T> = T extends Buffer
  ? Buffer | readonly Buffer[]
  : T extends readonly (infer E)[]
    ? readonly Encodable<E>[]
    : T extends object
      ? { readonly [N in keyof T]?: Encodable<T[N]> | undefined }
      : T

type Maybe<T, O> = O extends { nullableSince: number } ? T | null : T

type Plain<T> = <const O extends FieldOptions = Record<never, never>>(options?: O) => Field<Maybe<T, O>>

function plain<T>(kind: Kind): Plain<T> {
  return options => ({ kind, options: options ?? {} })
}

export const bool: Plain<boolean> = plain<boolean>('bool')
export const int8: Plain<number> = plain<number>('int8')
export const int16: Plain<number> = plain<number>('int16')
export const int32: Plain<number> = plain<number>('int32')
/** A 64-bit number, limited to ±(2⁵³−1). Kafka uses larger values only for "no limit". */
export const int64: Plain<number> = plain<number>('int64')
export const float64: Plain<number> = plain<number>('float64')
export const string: Plain<string> = plain<string>('string')
/** A uuid as Kafka prints it: 22 characters of URL-safe base64. */
export const uuid: Plain<string> = plain<string>('uuid')
/** Bytes. They share memory with the frame from which they were decoded. */
export const bytes: Plain<Buffer> = plain<Buffer>('bytes')
/** Record batches. They share memory with the frame from which they were decoded. */
export const records: Plain<Buffer> = plain<Buffer>('records')

/** An array of a type, or of structs with the given fields. */
export function array<E extends Field<unknown> | Fields, const O extends FieldOptions = Record<never, never>>(
  element: E,
  options?: O,
): Field<Maybe<Infer<E>[], O>> {
  const isField =
    typeof (element as Field<unknown>).kind === 'string' &&
    typeof (element as Field<unknown>).options === 'object'
  return {
    kind: 'array',
    options: options ?? {},
    element: (isField ? element : struct(element as Fields)) as Field<unknown>,
  }
}

/** A struct with the given fields. */
export function struct<F extends Fields, const O extends FieldOptions = Record<never, never>>(
  fields: F,
  options?: O,
): Field<Maybe<Infer<F>, O>> {
  return { kind: 'struct', options: options ?? {}, fields }
}

/** A request and its response, in all versions. */
export interface Api<Q extends Fields = Fields, R extends Fields = Fields> {
  readonly key: number
  readonly name: string
  /** Oldest and newest declared version. */
  readonly versions: readonly [number, number]
  /** First version with compact encodings and tagged fields (KIP-482); null if there is none. */
  readonly flexibleFrom: number | null
  readonly request: Q
  readonly response: R
}

export function api<const Q extends Fields, const R extends Fields>(
  head: { key: number; name: string; versions: readonly [number, number]; flexibleFrom: number | null },
  request: Q,
  response: R,
): Api<Q, R> {
  return { ...head, request, response }
}

/** A record of an internal topic. It is stored with its version. */
export interface StoredRecord<F extends Fields = Fields> {
  readonly name: string
  readonly versions: readonly [number, number]
  readonly flexibleFrom: number | null
  readonly fields: F
}

export function stored<const F extends Fields>(
  head: { name: string; versions: readonly [number, number]; flexibleFrom: number | null },
  fields: F,
): StoredRecord<F> {
  return { ...head, fields }
}

/** A record that is stored prefixed with its type and version, as KRaft's records are. */
export interface TypedRecord<F extends Fields = Fields> extends StoredRecord<F> {
  readonly type: number
}

export function typed<const F extends Fields>(
  head: { name: string; type: number; versions: readonly [number, number]; flexibleFrom: number | null },
  fields: F,
): TypedRecord<F> {
  return { ...head, fields }
}
