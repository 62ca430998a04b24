import { internalTopics, topicNameProblem } from '@vivarium/broker/metadata'
import { javaPattern } from '@vivarium/platform/internal'
import { UsageError } from '../tool/options.ts'
import { ToolError } from '../tool/tool.ts'

/** Throws a ToolError if the name is invalid. */
export function checkTopicName(name: string): void {
  const problem = topicNameProblem(name)
  if (problem !== null) throw new ToolError(problem)
}

export const collisionWarning =
  "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.\n"

export function mayCollide(name: string): boolean {
  return /[._]/.test(name)
}

/**
 * Returns a filter for topic names. `pattern`, the value of `--topic`, is a regular expression that must
 * match the whole name, and in which a comma means "or". A null pattern matches all topics.
 */
export function topicFilter(pattern: string | null, excludesInternal: boolean): (name: string) => boolean {
  const matcher = pattern === null ? null : wholeName(pattern)
  return name => (matcher === null || matcher.test(name)) && !(excludesInternal && internalTopics.has(name))
}

export function wholeName(pattern: string): RegExp {
  const alternatives = pattern
    .trim()
    .replaceAll(',', '|')
    .replaceAll(' ', '')
    .replace(/^["']+|["']+$/g, '')
  try {
    return javaPattern(alternatives, 'whole')
  } catch {
    throw new UsageError(`${pattern} is an invalid regex.`)
  }
}

/**
 * Escapes the dots of the plain names in a list of names and patterns. A command that changes `shop.orders`
 * must not change `shop-orders` too.
 */
export function withLiteralNames(pattern: string): string {
  return pattern.replace(/[^,|]+/g, part => (/^[\w.\s"'-]+$/.test(part) ? part.replaceAll('.', '\\.') : part))
}
