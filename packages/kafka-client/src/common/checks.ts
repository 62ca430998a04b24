import { KafkaError } from './errors.ts'

// Runtime checks of arguments. The type checker finds most wrong arguments, but not values that come from
// JSON, from environment variables or from untyped JavaScript.

/** Describes a wrong value in an error. */
export function describe(value: unknown): string {
  if (value === undefined || value === null) return `${value}`
  if (Array.isArray(value)) return 'an array'
  if (typeof value === 'object') return `an object of the class ${value.constructor?.name ?? 'null'}`
  return `the ${typeof value} ${String(value).slice(0, 40)}`
}

/** Throws a KafkaError if an option has a value that it does not take. */
export function checkChoice(option: string, value: unknown, choices: readonly (string | number)[]): void {
  if (value === undefined || choices.includes(value as string | number)) return
  throw new KafkaError(`the option ${option} is ${describe(value)}; it takes ${choices.join(' or ')}`)
}

/**
 * Throws a KafkaError if an option is not a number, or is less than its minimum in `least`. Without this
 * check, a NaN from `Number(process.env.UNSET)` would silently disable a limit or stall the application.
 */
export function checkNumbers<T extends object>(options: T, least: { [Option in keyof T]?: number }): void {
  for (const [option, limit] of Object.entries(least) as [keyof T & string, number][]) {
    const value = options[option] ?? limit
    if (!(Number(value) >= limit))
      throw new KafkaError(`the option ${option} is ${describe(value)}; it takes a number from ${limit}`)
  }
}

/** Checks the options that members of all kinds of groups have. */
export function checkReader(
  options: { groupId: unknown; topics: unknown; startAt?: unknown },
  isTyped: (topic: unknown) => boolean,
): void {
  const { groupId, topics, startAt } = options
  if (typeof groupId !== 'string')
    throw new KafkaError(`the option groupId is ${describe(groupId)}; it takes a string`)
  const isTopic = (topic: unknown) => typeof topic === 'string' || topic instanceof RegExp
  if (!Array.isArray(topics) || !(topics.every(isTopic) || topics.every(isTyped)))
    throw new KafkaError(
      `the option topics is ${describe(topics)}; it takes an array of names and patterns, or one of topics declared with topic()`,
    )
  checkChoice('startAt', startAt, ['earliest', 'latest'])
}

/**
 * Throws a KafkaError unless `list` is an array of objects whose property `key` is a string. The error
 * message shows `example` as the correct form.
 */
export function checkList(list: unknown, key: string, example: string): void {
  const hasText = (item: unknown) =>
    typeof (item as Record<string, unknown> | null | undefined)?.[key] === 'string'
  if (!Array.isArray(list))
    throw new KafkaError(`expected an array such as ${example}, not ${describe(list)}`)
  const at = list.findIndex(item => !hasText(item))
  if (at >= 0)
    throw new KafkaError(`expected an array such as ${example}; item ${at} is ${describe(list[at])}`)
}

/**
 * Throws a KafkaError unless `names` is an array of strings. Without this check, a single string would be
 * treated as a list of its characters.
 */
export function checkNames(names: unknown, what: string): void {
  if (!Array.isArray(names) || names.some(name => typeof name !== 'string'))
    throw new KafkaError(`expected an array of ${what}, not ${describe(names)}`)
}

/** Throws a KafkaError unless `offset` is a valid offset. A consumer at NaN would never get a record. */
export function checkOffset(call: string, { offset }: { offset: unknown }): void {
  if (!Number.isSafeInteger(offset) || (offset as number) < 0)
    throw new KafkaError(`the offset for ${call} is ${describe(offset)}; it takes a whole number from 0`)
}

/**
 * Throws a KafkaError if an item lacks a whole number in one of `fields`. Without this check, a request would have
 * 0 instead, and so change partition 0 or rewind a group. Numeric strings are encoded correctly, so they pass.
 */
export function checkWholeNumbers<T>(items: readonly T[], ...fields: (keyof T & string)[]): void {
  if (!Array.isArray(items)) return
  for (const [i, item] of items.entries())
    for (const field of fields)
      if (!Number.isInteger(Number(item?.[field] ?? Number.NaN)))
        throw new KafkaError(
          `the ${field} of item ${i} is ${describe(item?.[field])}; it takes a whole number`,
        )
}
