// Random input for the topologies of topologies.ts, and how the answers of Kafka Streams and ours are
// compared.
import { testDriver } from '../src/index.ts'
import { appOfSteps } from './random-topologies.ts'
import { appOf, left, out, right } from './topologies.ts'

export interface Input {
  readonly topic: string
  readonly key: string | null
  readonly value: string | null
  readonly timestampMs: number
}

/**
 * Answers of Kafka Streams, by topology and seed: the number of the input, key, value and time, with tabs
 * between.
 */
export type RecordedAnswers = Readonly<Record<string, readonly (readonly string[])[]>>

const recordCount = 60

/**
 * Kafka Streams emits unmatched records some time after their windows closed, depending on which side gets
 * records. So these cases have no record that comes too late, end with records that close everything, and
 * compare without order.
 */
const isOuterJoin = (name: string) => name === 'streamLeftJoin' || name === 'streamOuterJoin'

/**
 * Kafka Streams decides per input which records are late, ours across all inputs. So these cases have none.
 */
const isCogrouped = (name: string) => name.startsWith('cogroup')

/** Random topologies are named after their steps. */
const isRandom = (name: string) => name.includes(' ')

/** Time advances irregularly; some records are late, a few lack a key or a value. */
export function randomInput(seed: number, name: string): Input[] {
  let state = seed * 2654435761
  const random = (below: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
  const latestMs = isOuterJoin(name) || isCogrouped(name) ? 5 : 25
  let nowMs = 1_000
  const input = Array.from({ length: recordCount }, () => {
    nowMs += random(4) === 0 ? random(12) : random(3)
    return {
      topic: random(2) === 0 ? 'left' : 'right',
      key: random(25) === 0 ? null : `${random(4)}`,
      value: random(9) === 0 ? null : `${random(8)}${random(3)}`,
      timestampMs: nowMs - (random(3) === 0 ? random(latestMs) : 0),
    }
  })
  const last = [1, 2, 3].flatMap(i =>
    ['left', 'right'].map(topic => ({ topic, timestampMs: nowMs + i * 1_000 })),
  )
  return isOuterJoin(name) ? [...input, ...last.map(at => ({ ...at, key: 'last', value: 'x' }))] : input
}

/**
 * Sliding windows of Kafka Streams write a result twice when a window both follows one record and ends with
 * another.
 */
export function comparable(name: string, lines: readonly string[]): string[] {
  if (isRandom(name)) return comparable('', sortedByKey(lines))
  if (!isOuterJoin(name)) return lines.filter((line, i) => line !== lines[i - 1])
  return lines.map(line => line.slice(line.indexOf('\t') + 1)).sort()
}

export function ourAnswers(name: string, input: readonly Input[]): string[] {
  const driver = testDriver(isRandom(name) ? appOfSteps(name) : appOf(name))
  return input.flatMap(({ topic, key, value, timestampMs }, n) => {
    const target = topic === 'left' ? left : right
    if (!driver.reads(target)) return []
    driver.send(target, key, value, timestampMs)
    return driver.read(out).map(record => `${n}\t${record.key}\t${record.value}\t${record.timestampMs}`)
  })
}

/** Results of an input for several keys may come in any order if they went through topics in between. */
function sortedByKey(lines: readonly string[]): string[] {
  const keyOf = (line: string) => line.split('\t', 2).join('\t')
  return lines.toSorted((a, b) => {
    const [first, second] = [keyOf(a), keyOf(b)]
    return first === second ? 0 : Number.parseInt(a, 10) - Number.parseInt(b, 10) || (first < second ? -1 : 1)
  })
}
