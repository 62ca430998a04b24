import { allOptions, type OptionSpec, type ToolSpec } from '../../tool/options.ts'

/** Kinds of names that must be looked up in the cluster or the file system. */
export type ValueKind = 'topic' | 'group' | 'broker' | 'cluster' | 'servers' | 'process' | 'file'

/** Possible continuations of a command line: fixed words, or names of a kind that must be looked up. */
export interface Candidates {
  words: readonly string[]
  kind: ValueKind | null
}

const kinds: Readonly<Record<string, ValueKind>> = {
  topic: 'topic',
  topics: 'topic',
  include: 'topic',
  whitelist: 'topic',
  'input-topics': 'topic',
  'topic-list': 'topic',
  'topics-include': 'topic',
  group: 'group',
  'group-id': 'group',
  'application-id': 'group',
  broker: 'broker',
  'broker-id': 'broker',
  'broker-list': 'broker',
  cluster: 'cluster',
  'bootstrap-server': 'servers',
}

/** Returns the candidates for the last of `words`, which may be empty or incomplete. */
export function candidates(spec: ToolSpec, words: readonly string[]): Candidates {
  const options = allOptions(spec)
  const last = words.at(-1) ?? ''
  const before = words.at(-2) ?? ''
  const [, name, hasValue] = /^--([^=]*)(=)?/.exec(last) ?? []
  if (hasValue) return prefixed(`--${name}=`, valuesOf(name!, options[name!]))
  const open = before.startsWith('--') ? options[before.slice(2)] : undefined
  if (open?.argument !== undefined) return valuesOf(before.slice(2), open)
  const given = new Set(words.slice(0, -1))
  const free = Object.entries(options).filter(
    ([option, { isRepeatable }]) => isRepeatable || !given.has(`--${option}`),
  )
  const next = last.startsWith('-') ? none : nextWord(spec, given)
  return next.kind !== null
    ? next
    : { words: [...next.words, ...free.map(([option]) => `--${option}`)], kind: null }
}

const none: Candidates = { words: [], kind: null }

/** Returns the candidates for a word that belongs to no option. */
function nextWord(
  { words, plainWords: { actions = [], subject } = {} }: ToolSpec,
  given: ReadonlySet<string>,
): Candidates {
  if (words !== undefined) {
    if (/\b(file|directory)\b/.test(words)) return { words: [], kind: 'file' }
    return words.includes('<process>')
      ? { words: [], kind: 'process' }
      : { words: wordsIn(words), kind: null }
  }
  const hasAction = actions.some(action => given.has(action) || given.has(`--${action}`))
  if (actions.length > 0 && !hasAction) return { words: actions, kind: null }
  return subject === undefined || given.has(`--${subject}`)
    ? none
    : { words: [], kind: kindOf(subject) ?? null }
}

function valuesOf(name: string, option: OptionSpec | undefined): Candidates {
  const argument = option?.argument ?? ''
  const kind = kindOf(name) ?? (/^<(file|directory|csv)\b/.test(argument) ? 'file' : null)
  return { words: kind === null ? wordsIn(argument) : [], kind }
}

/**
 * Returns the alternatives in a usage text such as `<preferred|unclean>`. A placeholder, such as `number` in
 * `<a|number>`, is returned as if it were a literal word. That is acceptable because such placeholders are
 * rare.
 */
function wordsIn(usage: string): string[] {
  // In a usage string such as `[list|add] [<name>]`, only the first argument provides completions.
  const alternatives = usage
    .replace(/\] .*/, '')
    .replace(/[<>[\]]/g, '')
    .split('|')
  return alternatives.length < 2
    ? []
    : alternatives.map(word => word.trim()).filter(word => /^[\w-]+$/.test(word))
}

function prefixed(prefix: string, { words, kind }: Candidates): Candidates {
  return { words: words.map(word => prefix + word), kind }
}

function kindOf(word: string): ValueKind | undefined {
  return Object.hasOwn(kinds, word) ? kinds[word] : undefined
}
