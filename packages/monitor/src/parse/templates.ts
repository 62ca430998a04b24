/** Reduces messages to templates, so that messages of one kind can be counted together. */
import { hash } from 'node:crypto'

/**
 * Matches the variable parts of a message: zxids, group and topic names, addresses, paths, UUIDs, numbered
 * names (partitions, servers) and numbers. The order matters: an address must match before the numbers in it.
 *
 * Template hashes are stored in the saved state and in published records, so changing this pattern makes
 * known errors look new.
 */
export const variablePart =
  /0x[0-9a-fA-F]+|(?<=\b(?:[Gg]roup|[Tt]opic|[Mm]ember) )[\w.-]+|\/?(?:\d{1,3}\.){3}\d{1,3}(?::\d+)?|\/[\w.-]+(?:\/[\w.-]*)*|\b[0-9a-f]{8}-[0-9a-f-]{27}\b|\b[a-zA-Z_][\w.-]{0,300}-\d+\b|-?\b\d+(?:\.\d+)?/y

const everyVariablePart = new RegExp(variablePart.source, 'g')

/** Lists of any length count as one parameter. */
const list = /<\*>(?:, ?<\*>)+/g

/** Maximum number of parameters kept per message; a dump of a thousand numbers is useless. */
const maxParams = 32

/**
 * Recent templates, keyed by the first checksum of their constant text. The second checksum distinguishes
 * templates whose first checksums collide.
 */
const recent = new Map<number, { secondSum: number; template: string }>()
const maxRecent = 2_000
/**
 * The value that represents a variable part in the checksums. It is outside the range of UTF-16 code units.
 */
const placeholder = 0x1_0000

/** The template of a message as text, with `<*>` for each variable part. */
export function templateTextOf(message: string): string {
  return message.replace(everyVariablePart, '<*>').replace(list, '<*>')
}

/**
 * Returns the hash of `templateTextOf(message)`, and the message's variable parts.
 *
 * Building the template text for every line would dominate the monitor's CPU time. Instead, a single pass
 * computes checksums of the constant text, and tries `variablePart` only where it can match. The template
 * text is built only if the checksums are not in the cache.
 */
export function templateOf(message: string): { template: string; params: string[] } {
  const params: string[] = []
  let firstSum = 0
  let secondSum = 0
  for (let at = 0; at < message.length; ) {
    const start = at
    const firstBefore = firstSum
    const secondBefore = secondSum
    // Each step consumes either a whole sequence of letters or one other character. No variable part begins
    // in the middle of such a sequence.
    let code = message.charCodeAt(at)
    const isWord = isLetter(code)
    const mayBegin = !isWord && (isNamePart(code) || code === slash)
    do {
      firstSum = addToFirst(firstSum, code)
      secondSum = addToSecond(secondSum, code)
      code = ++at < message.length ? message.charCodeAt(at) : 0
    } while (isWord && isLetter(code))
    if (!mayBegin && !(isWord && (isNamePart(code) || mayFollowKeyword(message, start)))) continue
    variablePart.lastIndex = start
    if (!variablePart.test(message)) continue
    at = variablePart.lastIndex
    if (params.length < maxParams) params.push(message.slice(start, at))
    firstSum = addToFirst(firstBefore, placeholder)
    secondSum = addToSecond(secondBefore, placeholder)
  }
  // Reduce the key to 30 bits, so that V8 stores it without a heap allocation.
  const key = firstSum >> 2
  let known = recent.get(key)
  if (known?.secondSum !== secondSum) {
    known = { secondSum, template: hash('sha1', templateTextOf(message)).slice(0, 12) }
    if (recent.size >= maxRecent) recent.clear()
    recent.set(key, known)
  }
  return { template: known.template, params }
}

const [space, dash, dot, slash, underscore] = [...' -./_'].map(character => character.charCodeAt(0))

function isLetter(code: number): boolean {
  const lowerCase = code | 0x20
  return lowerCase >= 0x61 && lowerCase <= 0x7a
}

/** A character of `[\w.-]` that is not a letter. */
function isNamePart(code: number): boolean {
  return (code >= 0x30 && code <= 0x39) || code === dash || code === dot || code === underscore
}

const keywordEndings = ['up', 'ic', 'er'].map(ending => (ending.charCodeAt(0) << 8) | ending.charCodeAt(1))

/**
 * A cheap check of whether the previous word could be "group", "topic" or "member", based on its last two
 * letters.
 */
function mayFollowKeyword(message: string, at: number): boolean {
  if (at < 3 || message.charCodeAt(at - 1) !== space) return false
  return keywordEndings.includes((message.charCodeAt(at - 3) << 8) | message.charCodeAt(at - 2))
}

/** Adds a character to the first checksum, which is an FNV-1a hash. */
function addToFirst(sum: number, code: number): number {
  return Math.imul(sum ^ code, 0x0100_0193)
}

function addToSecond(sum: number, code: number): number {
  return (Math.imul(sum, 0x5bd1_e995) + code) ^ (sum >>> 15)
}
