/** A reference to a schema of another subject, with the name that the referring schema uses for it. */
export interface Reference {
  readonly name: string
  readonly subject: string
  readonly version: number
}

export const schemaTypes = ['AVRO', 'JSON', 'PROTOBUF'] as const
export type SchemaType = (typeof schemaTypes)[number]

/** A reason why data written with one schema cannot be read with another. */
export interface Incompatibility {
  /** Identifier of the rule, as in Confluent's registry. */
  readonly type: string
  readonly description: string
}

/** Maximum number of reasons that a comparison reports. */
export const maxReasons = 50

/** A parsed schema. */
export interface ParsedSchema {
  readonly type: SchemaType
  /** The text to store. */
  readonly text: string
  /** A canonical form that is equal for semantically equal schemas. */
  readonly meaning: string
  /** Returns the text in another format that clients can ask for. An unknown format means `text`. */
  formatted(format: string): string
  /**
   * Finds the reasons why this schema cannot read data that was written with `writer`, an older schema of the
   * same type.
   */
  whyUnreadable(writer: ParsedSchema): readonly Incompatibility[]
}

/** A parsed schema with the details that only the registry needs. */
export interface Schema extends ParsedSchema {
  /**
   * Errors that prevent registration but not a compatibility check, such as an invalid default or an
   * undefined type. Schemas that are already stored may have such errors.
   */
  readonly defects: readonly string[]
  /** A number that is cheap to compute, and equal for semantically equal schemas. */
  readonly size: number
  /** The text to store for a client that asks for normalization. */
  readonly normalizedForClient: string
  /**
   * Whether another schema of the same type differs only in formatting. Unlike a comparison of `meaning`,
   * this check treats a different order of fields as a difference.
   */
  isIdentical(other: Schema): boolean
  /** Whether a top-level type has a field of this name. */
  hasField(name: string): boolean
  /** `isLenient` is the compatibility policy LENIENT, which only JSON Schema has. */
  whyUnreadable(writer: ParsedSchema, isLenient?: boolean): readonly Incompatibility[]
}

/** A schema is invalid. The message says why. */
export class InvalidSchemaError extends Error {
  override name = 'InvalidSchemaError'
}
