import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

// The tools print local times, and the transcripts were recorded in UTC.
process.env.TZ = 'UTC'

/** How a command ended. */
export interface Outcome {
  exitCode: number
  stdout: string
  stderr: string
}

/** Runs a command by its name in `vivarium`, such as `kafka-topics`. */
export type Runner = (name: string, argv: readonly string[]) => Promise<Outcome>

interface Step {
  /**
   * The line of the transcript. It starts with `$ ` for a command, `> ` for a file to write, or `#` for a
   * comment.
   */
  line: string
  expected: string
}

/** Values that differ from run to run, by the word that replaces them in the transcript. */
export type Places = Readonly<Record<string, string>>

/**
 * Replays a transcript. Its lines `$ command arguments` are followed by the output that Apache's command
 * printed, and by `exit N` if it failed. A command after `~ ` is repeated until it prints this.
 * `> name content` writes a file. With `UPDATE=1`, the output of `run` replaces the expected one.
 */
export async function replay(file: string, places: Places, run: Runner): Promise<void> {
  const steps = parse(readFileSync(file, 'utf8'))
  const isUpdate = process.env.UPDATE === '1'
  let text = ''
  for (const step of steps) {
    const actual = await (step.line.startsWith('~')
      ? repeat(() => play(step.line, places, run), isUpdate ? null : step.expected)
      : play(step.line, places, run))
    if (!isUpdate) assert.equal(`${step.line}\n${actual}`, `${step.line}\n${step.expected}`)
    text += `${step.line}\n${actual}`
    if (isUpdate) writeFileSync(file, text)
  }
}

function parse(text: string): Step[] {
  const steps: Step[] = []
  for (const line of text.split('\n').slice(0, -1)) {
    if (/^([$~>] |#)/.test(line)) steps.push({ line, expected: '' })
    else steps.at(-1)!.expected += `${line}\n`
  }
  return steps
}

/**
 * Repeats a command until it prints the expected text, or, if that is unknown, until it prints the same for a
 * while.
 */
async function repeat(attempt: () => Promise<string>, expected: string | null): Promise<string> {
  let last = await attempt()
  for (let same = 0, left = 100; same < 10 && left > 0 && last !== expected; left--) {
    await new Promise(resolve => setTimeout(resolve, 200))
    const next = await attempt()
    same = expected === null && next === last ? same + 1 : 0
    last = next
  }
  return last
}

async function play(line: string, places: Places, run: Runner): Promise<string> {
  const [sign, ...words] = line.split(' ')
  if (sign === '#') return ''
  if (sign === '>') {
    const [name, ...content] = words
    writeFileSync(join(places.DIR!, name!), content.join(' '))
    return ''
  }
  const [name, ...argv] = words.map(word => filledIn(word, places))
  const { exitCode, stdout, stderr } = await run(name!, argv)
  const failure = exitCode === 0 ? '' : `exit ${exitCode}\n`
  return `${comparable(stdout, places)}${comparable(stderr, places)}${failure}`
}

function filledIn(text: string, places: Places): string {
  return text.replace(/\b[A-Z][A-Z0-9]+\b/g, word => places[word] ?? word)
}

/** Values that differ from run to run, and the words that replace them. */
const differing: readonly (readonly [RegExp, string])[] = [
  [/\/[^"\n]*\/vivarium-\w+\//g, 'CLUSTER/'],
  [/(TopicId|Cluster ID): \S{22}/g, '$1: ID'],
  [/\b1[789]\d{11}\b/g, 'TIME'],
  [/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d:\d{3}/g, 'TIME'],
  [/\b\d+(\.\d+)?(?= (records\/sec|MB\/sec|ms ))/g, 'N'],
  [/\b\d+\.\d{4,6}\b/g, 'N'],
  [/(FinalizedVersionLevel: \d+\tEpoch: )\d+/g, '$1N'],
  [/(Removing file: )[^\t]*/g, '$1TIME'],
  [/[\0-\x08\x0e-\x1f\ufffd]/g, '.'],
  [/N, \d+, \d+, N/g, 'N, N, N, N'],
  // Apache's producer may send records in one batch or in two.
  [/"size":\d+/g, '"size":N'],
]

/**
 * Leaves out the stack traces after errors, and the lists of all options after wrong ones, which Apache's
 * tools print.
 */
const leftOut = process.env.ALL
  ? /^xx$/
  : /^\s+(at |\.\.\. \d+ more|Suppressed: )|^(Caused by: )?([a-z]\w*\.)+[\w$]+(Exception|Error)\b|^(log4j|SLF4J)|^Run \S+ --help/
const optionsBegin = /^Option\s+Description|^usage: /m

function comparable(text: string, places: Places): string {
  let result = text.split(optionsBegin)[0]!
  for (const [word, value] of Object.entries(places)) result = result.replaceAll(value, word)
  for (const [pattern, word] of differing) result = result.replace(pattern, word)
  const lines = result
    .split('\n')
    .filter(line => line.trim() !== '' && !leftOut.test(line))
    // Tables of transactions, whose lines end with a tab, name producers, coordinators and durations.
    .map(line => (line.endsWith('\t') ? line.replace(/\b\d+ *\t/g, 'N\t') : line))
    // Only a transaction of the older kind keeps the producer's last sequence number (KIP-890).
    .map(line => line.replace('N\tN\tN\t-N\tTIME', 'N\tN\tN\tN\tTIME'))
  // The order in which files are removed has no meaning.
  if (lines.every(line => line.startsWith('Removing file'))) lines.sort()
  return lines.map(line => `${line}\n`).join('')
}
