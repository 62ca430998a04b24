import { BatchCursor, batchFromMessageSet, decodeRecords, ZERO_UUID } from '@vivarium/kafka-protocol'
import { inventedProducer } from './random-broker-requests.ts'

/**
 * Fields whose values each broker chooses, with a common name for fields that hold the same kind of value.
 */
const chosen: Readonly<Record<string, string>> = {
  memberId: 'member',
  leader: 'member',
  producerId: 'producer',
  producerIdFilters: 'producer',
  v3AndBelowProducerId: 'producer',
  topicId: 'topic',
  sessionId: 'session',
  clusterId: 'cluster',
  host: 'host',
  port: 'port',
  clientHost: 'host',
  logDir: 'directory',
}

/** Times and sizes that differ from broker to broker. Only their signs are compared. */
const measured = new Set([
  'logAppendTimeMs',
  'lastTimestamp',
  'transactionStartTimeMs',
  'partitionSize',
  'totalBytes',
  'usableBytes',
])

/** Human-readable messages. Each broker has its own texts, and may omit them. */
const worded = new Set(['errorMessage', 'documentation', 'batchIndexErrorMessage'])

/** Values that mean "none". */
const nothing: ReadonlySet<unknown> = new Set([-1, '', ZERO_UUID, null, inventedProducer])
/** Settings of topics that Apache's brokers have only since Kafka 4. */
const newSettings: ReadonlySet<unknown> = new Set(['errors.deadletterqueue.group.enable'])
/** Both brokers get the same value for this setting, but its default differs on purpose. */
const ownDefault = { name: 'log.flush.interval.messages', source: 5 }
const noSession = 0
const maxBatchBytes = 1024 * 1024

type Struct = Readonly<Record<string, unknown>>

/**
 * Compares the responses of two brokers to the same requests. Values that each broker chooses, such as member
 * ids, are learned as pairs: from then on, one must appear wherever the other does.
 */
export class TwinAnswers {
  /** By kind and value of the first broker: the value of the second. */
  readonly #twins = new Map<string, unknown>()
  readonly #taken = new Set<string>()
  readonly #chapter: number

  /** Ignores topics, groups and transactions that were made in other chapters. */
  constructor(chapter: number) {
    this.#chapter = chapter
  }

  /** Returns a request for the first broker as the second must get it. */
  translate(value: unknown, name = ''): unknown {
    if (Array.isArray(value)) return value.map(each => this.translate(each, name))
    if (isStruct(value))
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, this.translate(each, key)]))
    const kind = chosen[name]
    return kind === undefined ? value : (this.#twins.get(`${kind} ${value}`) ?? value)
  }

  /** Returns a line for each field that differs. `at` is its path. */
  compare(expected: unknown, actual: unknown, at = '', name = ''): string[] {
    if (Buffer.isBuffer(expected) && Buffer.isBuffer(actual) && name === 'records')
      return this.compare(batchesOf(expected), batchesOf(actual), at, 'batches')
    // Clients treat null and an empty list alike.
    if (name === 'abortedTransactions' && !isStruct(expected))
      return this.#compareLists((expected ?? []) as unknown[], (actual ?? []) as unknown[], at, name)
    if (Array.isArray(expected) && Array.isArray(actual))
      return this.#compareLists(expected, actual, at, name)
    if (isStruct(expected) && isStruct(actual))
      return Object.keys(expected).flatMap(key =>
        this.compare(expected[key], actual[key], at === '' ? key : `${at}.${key}`, key),
      )
    return this.#isSame(expected, actual, name) ? [] : [`${at}: ${shown(expected)} ≠ ${shown(actual)}`]
  }

  #isOfChapter = (element: unknown) => {
    if (!isStruct(element)) return true
    const { name, topic, topicName, groupId, transactionalId } = element
    if (newSettings.has(name)) return false
    if (name === ownDefault.name && element.source === ownDefault.source) return false
    const chapter = /^.-(\d+)$/.exec(String(name ?? topic ?? topicName ?? groupId ?? transactionalId))?.[1]
    return chapter === undefined || Number(chapter) === this.#chapter
  }

  #compareLists(all: readonly unknown[], allActual: readonly unknown[], at: string, name: string): string[] {
    let expected = merged(all.filter(this.#isOfChapter), name)
    let actual = merged(allActual.filter(this.#isOfChapter), name)
    // Brokers end their responses at different batches.
    if (name === 'batches' && expected.length > 0 && actual.length > 0) {
      const length = Math.min(expected.length, actual.length)
      expected = expected.slice(0, length)
      actual = actual.slice(0, length)
    }
    if (expected.length !== actual.length) return [`${at}: ${expected.length} ≠ ${actual.length} elements`]
    const isOrdered = name === 'batches' || name === 'records' || name === 'headers'
    const [firsts, seconds] = isOrdered
      ? [expected, actual]
      : [this.#inOrder(expected, true), this.#inOrder(actual, false)]
    return firsts.flatMap((each, index) => this.compare(each, seconds[index], `${at}[]`, name))
  }

  /** Brokers return elements in any order. */
  #inOrder(list: readonly unknown[], isFirst: boolean): readonly unknown[] {
    const seconds = new Set(this.#twins.values())
    const keyOf = (element: unknown) =>
      identityOf(element) +
      JSON.stringify(element, (name, value) => {
        if (measured.has(name) || worded.has(name)) return null
        const kind = chosen[name]
        if (kind === undefined || nothing.has(value)) return value
        if (isFirst) return this.#twins.get(`${kind} ${value}`) ?? '?'
        return seconds.has(value) ? value : '?'
      })
    return list
      .map(element => ({ element, key: keyOf(element) }))
      .sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
      .map(({ element }) => element)
  }

  #isSame(expected: unknown, actual: unknown, name: string): boolean {
    if (worded.has(name)) return true
    if (measured.has(name)) return Math.sign(expected as number) === Math.sign(actual as number)
    // The ids of a response without a producer are 0.
    if (expected === 0 && actual === 0) return true
    const kind = chosen[name]
    if (kind === 'session' && (expected === noSession || actual === noSession)) return expected === actual
    if (kind !== undefined && !nothing.has(expected) && !nothing.has(actual)) {
      const first = `${kind} ${expected}`
      const second = `${kind} ${actual}`
      if (this.#twins.has(first)) return this.#twins.get(first) === actual
      if (expected === actual) return true
      if (this.#taken.has(second)) return false
      this.#twins.set(first, actual)
      this.#taken.add(second)
      return true
    }
    if (Buffer.isBuffer(expected)) return Buffer.isBuffer(actual) && expected.equals(actual)
    return Object.is(expected, actual)
  }
}

/** Joins the partitions of a topic that a response lists more than once. */
function merged(list: readonly unknown[], name: string): readonly unknown[] {
  if (name !== 'responses') return list
  const topics = Map.groupBy(
    list as readonly Struct[],
    ({ name, topic, topicId }) => `${name ?? topic} ${topicId}`,
  )
  return [...topics.values()].map(([first, ...others]) =>
    Object.fromEntries(
      Object.entries(first!).map(([key, value]) => [
        key,
        Array.isArray(value) ? [value, ...others.map(other => other[key])].flat() : value,
      ]),
    ),
  )
}

const identifying = [
  'name',
  'topic',
  'topicName',
  'groupId',
  'transactionalId',
  'resourceType',
  'resourceName',
]
const numbering = ['index', 'partitionIndex', 'partition', 'partitionId']

/** Returns the topic, partition or group that an element is about. */
function identityOf(element: unknown): string {
  return isStruct(element) ? JSON.stringify([...identifying, ...numbering].map(name => element[name])) : ''
}

function isStruct(value: unknown): value is Struct {
  return typeof value === 'object' && value !== null && !Buffer.isBuffer(value) && !Array.isArray(value)
}

export function shown(value: unknown): string {
  const text = JSON.stringify(value, (_, each) => {
    if (isStruct(each) && each.type === 'Buffer') return `${(each.data as number[]).length} bytes`
    return typeof each === 'string' && each.length > 60 ? `${each.slice(0, 10)}…(${each.length})` : each
  })
  return text ?? 'undefined'
}

/** The fields of fetched batches. Their last one may be incomplete. */
function batchesOf(bytes: Buffer): unknown[] {
  const batches = []
  const cursor = new BatchCursor(bytes)
  let nextOffset = 0
  while (cursor.next()) {
    // Apache's brokers send consumers before 0.11 the first record twice if a transaction marker precedes it.
    if (cursor.isLegacy && cursor.baseOffset < nextOffset) continue
    nextOffset = cursor.lastOffset + 1
    const { magic, attributes, baseOffset, lastOffset, producerId, producerEpoch, baseSequence } = cursor
    const own = bytes.subarray(cursor.start, cursor.position)
    const records = [...decodeRecords(cursor.isLegacy ? batchFromMessageSet(own, maxBatchBytes) : own)]
    const sender = cursor.isLegacy ? {} : { producerId, producerEpoch, baseSequence }
    // Coordinators' records contain timestamps.
    const contents = cursor.isControl ? records.length : records
    batches.push({ magic, attributes, baseOffset, lastOffset, ...sender, records: contents })
  }
  return batches
}
