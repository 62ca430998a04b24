// Messages about an invalid setting quote its value. If that value came from a config provider, it may be a
// secret, so these functions put the reference back in its place.
import type { Property } from './properties.ts'
import { showHidden } from './text.ts'

type Properties = Iterable<readonly [string, Property]>

/** The characters at which the parsers of lists and of JAAS entries split a value. */
const separators = /[\s,;="']+/

/**
 * Conceals the resolved values of the settings that a message names. Other messages stay as they are, because
 * replacing a password such as "kafka" everywhere would give it away.
 */
export function conceal(message: string, properties: Properties): string {
  const references = new Map<string, string>()
  for (const [key, { resolved = [] }] of properties) {
    if (!message.includes(key)) continue
    for (const [reference, value] of resolved)
      for (const part of [value.trim(), ...value.split(separators)])
        for (const form of [part, showHidden(part), part.toUpperCase(), part.toLowerCase()])
          if (form !== '' && message.includes(form)) references.set(form, reference)
  }
  if (references.size === 0) return message
  const longestFirst = [...references.keys()].sort((a, b) => b.length - a.length)
  return message.replace(
    new RegExp(longestFirst.map(patternOf).join('|'), 'g'),
    form => references.get(form)!,
  )
}

/** A short text matches only as a whole word, because it occurs inside other words by chance. */
function patternOf(text: string): string {
  const escaped = text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
  return text.length < 6 ? `(?<!\\w)${escaped}(?!\\w)` : escaped
}

/** Conceals resolved values in an error, and returns the same error. */
export function concealInError(error: unknown, properties: Properties): unknown {
  if (!(error instanceof Error)) return error
  const message = conceal(error.message, properties)
  if (message === error.message) return error
  const stack = error.stack?.replace(error.message, () => message)
  // The cause may quote the value without naming the setting.
  return Object.assign(error, { message, stack, cause: undefined })
}
