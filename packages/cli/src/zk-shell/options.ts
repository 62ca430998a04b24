import { UsageError } from './errors.ts'

/** The options of a shell command: switches, and options with a value. */
export interface OptionNames {
  switches?: readonly string[]
  values?: readonly string[]
}

export interface Arguments {
  switches: ReadonlySet<string>
  values: ReadonlyMap<string, string>
  words: readonly string[]
}

/** Splits a line at spaces outside of quotes. As in Java, no other characters count as spaces. */
export function splitLine(line: string): string[] {
  return [...line.matchAll(/"([^"]*)"|'([^']*)'|([^ \t\n\v\f\r"'][^ \t\n\v\f\r]*)/g)].map(
    m => m[1] ?? m[2] ?? m[3]!,
  )
}

/**
 * Parses the arguments of a shell command. Options may appear at any position, and switches may be combined,
 * as in `-sw`. Everything after `--` is a positional argument.
 */
export function parseArguments(
  given: readonly string[],
  { switches = [], values = [] }: OptionNames,
): Arguments {
  const result = { switches: new Set<string>(), values: new Map<string, string>(), words: [] as string[] }
  for (let i = 0; i < given.length; i++) {
    const word = given[i]!
    if (word === '--') {
      result.words.push(...given.slice(i + 1))
      break
    }
    if (!/^-./.test(word) || /^-\d+$/.test(word)) {
      result.words.push(word)
      continue
    }
    const name = word.replace(/^--?/, '')
    if (values.includes(name)) {
      const value = given[++i]
      if (value === undefined) throw new UsageError(`Missing argument for option: ${name}`)
      // Apache's shell silently uses the first value, although the second may be the one that was meant.
      if ((result.values.get(name) ?? value) !== value)
        throw new UsageError(
          `-${name} is given twice. Fix: give it once, with commas between the items of a list`,
        )
      result.values.set(name, value)
    } else if (switches.includes(name)) result.switches.add(name)
    else if ([...name].every(letter => switches.includes(letter)))
      for (const s of name) result.switches.add(s)
    else throw new UsageError(`Unrecognized option: ${word}`)
  }
  return result
}

/** Parses an integer. Throws a UsageError that names the option. */
export function numberOf(text: string, option: string): number {
  if (!/^-?\d{1,15}$/.test(text)) throw new UsageError(`${option} takes a whole number, not ${text}`)
  return Number(text)
}

/**
 * The version given with `-v`; −1, which matches any, if it is missing. ZooKeeper 3.4's shell took the version
 * after the command's `wordCount` arguments, and old scripts rely on that guard.
 */
export function versionOf({ values, words }: Arguments, wordCount: number): number {
  const trailing = words.length === wordCount + 1 ? words[wordCount]!.match(/^-?\d+$/)?.[0] : undefined
  return numberOf(values.get('v') ?? trailing ?? '-1', '-v')
}
