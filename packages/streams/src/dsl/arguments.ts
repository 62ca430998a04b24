// Runtime validation of the arguments of stream operations, for JavaScript applications that are not
// type-checked.

interface Kind {
  readonly words: string
  readonly fits: (value: unknown) => boolean
}

/**
 * Recognises an instance of a class by its members. Using `instanceof` would create an import cycle, because
 * the classes import this file.
 */
function having(words: string, ...members: readonly string[]): Kind {
  return {
    words,
    fits: value => typeof value === 'object' && value !== null && members.every(name => name in value),
  }
}

const objects = {
  stream: having('a stream', 'flow', 'toTable'),
  table: having('a table', 'flow', 'toStream'),
  globalTable: having('a global table', 'flow', 'store'),
  grouped: having('a grouped stream', 'flow', 'cogroup'),
  within: having("a join window such as within('5m')", 'beforeMs'),
  windows: having("a window such as tumbling('5m')", 'sizeMs'),
  statistic: having('a statistic such as sum(…)', 'stateOf', 'combine', 'resultOf'),
  topic: having('a topic from topic()', 'name', 'value'),
}
const aFunction: Kind = { words: 'a function', fits: value => typeof value === 'function' }
/**
 * An optional callback, such as `subtract` or `merge`. An application may omit the callback if its table rows
 * never change, or its session windows never merge.
 */
const ifNeeded: Kind = { ...aFunction, fits: value => value === undefined || aFunction.fits(value) }

/**
 * Extends an argument check to accept a second kind of value, for example a global table in place of a table.
 * The TypeScript types forbid such arguments, but existing JavaScript applications pass them.
 */
function orSubstitute(kind: Kind, substitute: Kind): Kind {
  return { ...kind, fits: value => kind.fits(value) || substitute.fits(value) }
}
const aStream = orSubstitute(objects.stream, objects.grouped)

/** The expected kind of argument for each parameter name. */
const parameters = {
  ...objects,
  stream: aStream,
  grouped: orSubstitute(objects.grouped, objects.stream),
  table: orSubstitute(objects.table, objects.globalTable),
  name: {
    words: 'a string that names the step',
    // Some existing JavaScript programs pass a name that is not a string, such as a number. Their state is
    // stored under that name, so such names must stay valid.
    fits: (value: unknown) => ['string', 'number', 'bigint', 'boolean'].includes(typeof value),
  },
  other: {
    words: 'a stream, a table or a global table',
    fits: (value: unknown) => aStream.fits(value) || objects.globalTable.fits(value),
  },
  pattern: having('a regular expression', 'exec'),
  limit: {
    words: "a duration such as '10s'",
    fits: (value: unknown) => typeof value === 'string' || typeof value === 'number',
  },
  latest: {
    words: 'true or false',
    fits: (value: unknown) => typeof value === 'boolean',
  },
  options: having('an object'),
  action: aFunction,
  add: aFunction,
  change: aFunction,
  choose: aFunction,
  combine: aFunction,
  merge: ifNeeded,
  process: aFunction,
  select: aFunction,
  start: aFunction,
  subtract: ifNeeded,
  test: aFunction,
}

type Arguments = { readonly [Name in keyof typeof parameters]?: unknown }

/**
 * Throws an error that names the first argument of the wrong kind. If the last argument is an options object,
 * `fields` lists its properties.
 */
export function checkArguments(operation: string, positional: Arguments, fields?: Arguments): void {
  for (const [name, value] of Object.entries({ ...positional, ...fields })) {
    const { words, fits } = parameters[name as keyof Arguments]
    if (fits(value)) continue
    const list = [...Object.keys(positional), ...(fields ? [`{ ${Object.keys(fields).join(', ')} }`] : [])]
    throw new TypeError(
      `${operation}(${list.join(', ')}): '${name}' must be ${words}, but is ${describe(value)}`,
    )
  }
}

function describe(value: unknown): string {
  if (value === undefined) return 'missing'
  if (value === null) return 'null'
  if (typeof value === 'string') return `the string '${value.slice(0, 50)}'`
  if (typeof value !== 'object') return `a ${typeof value}`
  return Object.values(objects).find(({ fits }) => fits(value))?.words ?? 'an object'
}
