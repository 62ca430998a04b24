// The types of the settings of a SharedConfig, and their text in znodes. Strings, numbers and booleans are
// stored as plain text, as people type them into zkCli. Lists and objects are stored as JSON.
import { isJsonObject, tryParseJson } from '@vivarium/platform/internal/base'
import { describe } from '../arguments.ts'

/** A simple setting: a string, a number or a boolean. */
export type Setting = string | number | boolean

/** A validator of any library that follows standardschema.dev: zod, valibot, arktype and others. */
export interface Schema<T> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (
      value: unknown,
    ) =>
      | { readonly value: T; readonly issues?: undefined }
      | { readonly issues: readonly { readonly message: string; readonly path?: unknown }[] }
      | Promise<unknown>
    readonly types?: { readonly input: unknown; readonly output: T } | undefined
  }
}

/** A setting's schema and default value, as returned by the `setting()` function. */
export class ValidatedSetting<T> {
  readonly schema: Schema<T>
  readonly byDefault: T

  constructor(schema: Schema<T>, byDefault: T) {
    this.schema = schema
    this.byDefault = byDefault
  }
}

/**
 * Declares a setting that is validated by a Standard Schema, such as a zod schema. The schema also determines
 * the setting's TypeScript type.
 *
 * @throws {TypeError} If `schema` is not a Standard Schema.
 * @example
 * const hosts = setting(z.array(z.string()).min(1), ['localhost'])
 * await using config = await SharedConfig.open(zk, '/config/billing', { hosts })
 */
export function setting<T>(schema: Schema<T>, byDefault: NoInfer<T>): ValidatedSetting<T> {
  if (typeof schema?.['~standard']?.validate !== 'function')
    throw new TypeError(
      `setting takes a Standard Schema, such as zod's, and then the default; not ${describe(schema)}`,
    )
  return new ValidatedSetting(schema, byDefault)
}

/**
 * The default values of a configuration, by name. Each value is a string, number, boolean, array or object,
 * or is declared with `setting()`.
 */
export type Defaults = Record<string, Setting | object>

type Widened<T> = T extends string
  ? string
  : T extends number
    ? number
    : T extends boolean
      ? boolean
      : T extends readonly (infer Item)[]
        ? readonly Widened<Item>[]
        : { readonly [K in keyof T]: Widened<T[K]> }

/** The widened types of the defaults: `{ batchSize: 10 }` allows any number for `batchSize`. */
export type SettingsOf<D extends Defaults> = {
  readonly [K in keyof D]: D[K] extends ValidatedSetting<infer T> ? T : Widened<D[K]>
}

/** `json` is any JSON value that a schema accepts. */
export const settingTypes = ['string', 'number', 'boolean', 'list', 'object', 'json'] as const

type SettingType = (typeof settingTypes)[number]

/** The facts that a program tells operators about a setting. */
export interface Description {
  type: SettingType
  /** Other defaults are left out, because they may be secrets. */
  default?: number | boolean
  hasSchema?: true
}

export type Decoded = { value: unknown; problem?: undefined } | { value?: undefined; problem: string }

/**
 * Converts the values of one setting to and from text. The type of the setting's default value determines the
 * text format.
 */
export class SettingCodec {
  readonly byDefault: unknown
  readonly #schema: Schema<unknown> | null
  readonly #type: SettingType

  constructor(name: string, declared: unknown) {
    const isValidated = declared instanceof ValidatedSetting
    this.byDefault = isValidated ? declared.byDefault : declared
    this.#schema = isValidated ? declared.schema : null
    this.#type = typeOf(this.byDefault, isValidated)
    if (isJsonObject(declared) && '~standard' in declared)
      throw new TypeError(`the default of ${name} is a schema; write setting(schema, default)`)
    if (this.#schema === null || this.byDefault === undefined) return
    const { problem } = this.decode(this.encode(this.byDefault))
    if (problem !== undefined) throw new TypeError(`the default of ${name} ${problem}`)
  }

  get description(): Description {
    const { byDefault } = this
    const isPublic = typeof byDefault === 'boolean' || Number.isFinite(byDefault)
    return {
      type: this.#type,
      ...(isPublic && { default: byDefault as number | boolean }),
      ...(this.#schema !== null && { hasSchema: true }),
    }
  }

  encode(value: unknown): string {
    const isText = this.#type === 'string' || this.#type === 'number' || this.#type === 'boolean'
    return isText && typeof value !== 'object' ? String(value) : JSON.stringify(value)
  }

  decode(text: string): Decoded {
    const parsed = parseSetting(this.#type, text)
    if (parsed.problem !== undefined || this.#schema === null) return parsed
    try {
      return this.#validate(this.#schema, parsed.value)
    } catch (error) {
      // A custom validator in the schema may throw. Treat that as an invalid value, so that the other
      // settings continue to be updated.
      return { problem: `makes its schema throw: ${error instanceof Error ? error.message : String(error)}` }
    }
  }

  #validate(schema: Schema<unknown>, value: unknown): Decoded {
    const result = schema['~standard'].validate(value)
    if (result instanceof Promise) return { problem: 'cannot be checked, because its schema is asynchronous' }
    if (result.issues === undefined) return { value: result.value }
    const issues = result.issues.map(({ message, path }) => `${message}${locationOf(path)}`)
    return { problem: `does not match its schema: ${issues.join('; ')}` }
  }
}

function typeOf(byDefault: unknown, hasSchema: boolean): SettingType {
  const type = typeof byDefault
  if (type === 'string' || type === 'number' || type === 'boolean') return type
  if (hasSchema) return 'json'
  return Array.isArray(byDefault) ? 'list' : 'object'
}

/** Reads the text of a znode as a value of a type. */
export function parseSetting(type: SettingType, text: string): Decoded {
  switch (type) {
    case 'string':
      return { value: text }
    case 'number':
      return text.trim() === '' || Number.isNaN(Number(text))
        ? { problem: 'is not a number' }
        : { value: Number(text) }
    case 'boolean':
      return text === 'true' || text === 'false'
        ? { value: text === 'true' }
        : { problem: 'is neither true nor false' }
  }
  const value: unknown = tryParseJson(text)
  if (value === undefined) return { problem: 'is not valid JSON' }
  if (type === 'json') return { value }
  if (type === 'list') return Array.isArray(value) ? { value } : { problem: 'is not a list' }
  return isJsonObject(value) ? { value } : { problem: 'is not an object' }
}

function locationOf(path: unknown): string {
  if (!Array.isArray(path) || path.length === 0) return ''
  return ` at ${path.map(part => String(typeof part === 'object' ? part.key : part)).join('.')}`
}
