import { KafkaJSNonRetriableError } from '../types/errors.ts'

/**
 * Throws if an argument is invalid. The error messages are the same as in kafkajs, because applications and
 * their tests compare against the exact text.
 */
export function need(condition: unknown, message: string): asserts condition {
  if (!condition) throw new KafkaJSNonRetriableError(message)
}

/** The offsets that stand for the two ends of a partition. */
export const latest = -1
export const earliest = -2

/** Parses an offset, which programs give as a string, a number or a bigint. */
export function offsetOf(offset: unknown, least = 0): number {
  const number = /^-?\d+$/.test(String(offset)) ? Number(String(offset)) : Number.NaN
  need(Number.isSafeInteger(number), `Invalid offset, expected a long received ${offset}`)
  need(number >= least, 'Offset must not be a negative number')
  return number
}

/** Parses a partition. kafkajs itself hands some out as strings. */
export function partitionOf(partition: unknown): number {
  need(/^\d+$/.test(String(partition)), `Invalid partition, expected a number received ${partition}`)
  return Number(partition)
}

/** Checks a list in which each entry names another topic. */
export function checkTopicList(list: unknown, subject: string): void {
  need(Array.isArray(list), `Invalid ${subject} array ${list}`)
  const names = list.map(entry => entry?.topic)
  need(
    names.every(name => typeof name === 'string'),
    `Invalid ${subject} array, the topic names have to be a valid string`,
  )
  need(
    new Set(names).size === names.length,
    `Invalid ${subject} array, it cannot have multiple entries for the same topic`,
  )
}

export function checkTopic(topic: unknown): void {
  need(typeof topic === 'string' && topic !== '', `Invalid topic ${topic}`)
}
