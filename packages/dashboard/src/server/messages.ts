import { type Cluster, type OutgoingRecord, type PartitionOffset, Producer } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { errorHeaders } from '../api/dead-letters.ts'
import type {
  MessageCopies,
  MessageEvent,
  MessageQuery,
  MessageView,
  NewMessage,
  TopicSchemas,
} from '../api/messages.ts'
import { readable } from './broker-pings.ts'
import { RequestError } from './http.ts'
import { decoded, type MaskedQuery, Search, view, wholeBytes } from './message-search.ts'
import { readAt } from './read-at.ts'
import { type Schemas, subjectsOf } from './schemas/schemas.ts'
import { readStretches, type Stretch } from './stretches.ts'

/** A backward search reads this many records of each partition first, then four times as many. */
const firstStretch = 500
const longestStretch = 200_000

/** Reads and writes records for the page. */
export class Messages {
  readonly #cluster: Cluster
  readonly #producer: Producer
  readonly #schemas: Schemas | null

  /** Without `schemas`, keys and values with a schema are shown as bytes. */
  constructor(cluster: Cluster, schemas: Schemas | null = null) {
    this.#cluster = cluster
    this.#schemas = schemas
    this.#producer = new Producer(cluster, { deliveryTimeoutMs: 10_000 })
  }

  async send(topic: string, message: NewMessage): Promise<void> {
    const { partition, headers, encoding } = message
    const count = (await this.#cluster.topic(topic)).partitions.length
    if (partition !== undefined && partition >= count)
      throw new RequestError(400, `partition: ${topic} has ${count} partitions, from 0 on`)
    const bytes = (text: string | null) =>
      text === null ? null : Buffer.from(text, encoding === 'base64' ? 'base64' : 'utf8')
    const written = async (part: 'key' | 'value') => {
      const text = message[part]
      if (text === null || !message.withSchema.includes(part)) return bytes(text)
      return this.#encode(`${topic}-${part}`, part, text)
    }
    const [key, value] = [await written('key'), await written('value')]
    await this.#producer.send([
      {
        topic,
        key,
        value,
        headers: headers.map(([name, value]) => [name, bytes(value)] as const),
        ...(partition === undefined ? {} : { partition }),
      },
    ])
  }

  /** Rejects before anything is written if one of the messages no longer exists. */
  async copy(topic: string, { to, messages, withoutErrors }: MessageCopies): Promise<void> {
    await this.#cluster.topic(to)
    const records: OutgoingRecord[] = []
    for (const { partition, offset } of messages) {
      const found = await readAt(this.#cluster, { topic, partition, offset }, 1)
      if (!found.next() || found.offset !== offset)
        throw new RequestError(404, `${topic}-${partition} has no record at offset ${offset}`)
      const { key, value, headers } = found
      const isKept = ([name]: (typeof headers)[number]) =>
        !withoutErrors || !errorHeaders.some(start => name.startsWith(start))
      records.push({ topic: to, key, value, headers: headers.filter(isKept) })
    }
    await this.#producer.send(records)
  }

  async #encode(subject: string, part: string, json: string): Promise<Buffer> {
    if (this.#schemas === null) throw new RequestError(400, 'the dashboard has no schema registry')
    try {
      return await this.#schemas.write(subject, json)
    } catch (error) {
      throw new RequestError(400, `${part}: ${(error as Error).message}`)
    }
  }

  /** The schemas with which a topic's messages are written. */
  async schemasOf(topic: string): Promise<TopicSchemas> {
    return (await this.#schemas?.of(topic)) ?? { key: null, value: null }
  }

  /** One record, not shortened. */
  async whole(
    { topic, partition, offset }: PartitionOffset,
    maskOf: MaskedQuery['maskOf'],
  ): Promise<MessageView> {
    const [end] = await offsetsOf(this.#cluster, [{ topic, partition }], 'latest')
    const place = { topic, partition, offset, end: Math.min(offset + 1, end!.offset) }
    for await (const fetched of readStretches(this.#cluster, [place], new AbortController().signal))
      while (fetched.records.next())
        if (fetched.records.offset === offset) {
          const subjects = subjectsOf(topic)
          await this.#schemas?.learn(fetched.records.key, subjects.key)
          await this.#schemas?.learn(fetched.records.value, subjects.value)
          return view(
            partition,
            fetched.records,
            decoded(fetched.records, this.#schemas, subjects, maskOf(topic)),
            wholeBytes,
          )
        }
    throw new RequestError(404, `${topic}-${partition} has no record at offset ${offset}`)
  }

  async *read(
    topic: string,
    wantedMessages: MessageQuery,
    signal: AbortSignal,
    maskOf: MaskedQuery['maskOf'],
  ): AsyncGenerator<MessageEvent> {
    const query = { ...wantedMessages, maskOf }
    try {
      const { partitions } = await this.#cluster.topic(topic)
      const wanted = partitions
        .map((_, partition) => ({ topic, partition }))
        .filter(({ partition }) => query.partition === undefined || partition === query.partition)
      const chosen = await readable(this.#cluster, wanted)
      const missing = wanted.filter(one => !chosen.includes(one)).map(({ partition }) => partition)
      if (missing.length > 0) yield { error: `Nobody answers for partition ${missing.join(', ')}` }
      const ends = await offsetsOf(this.#cluster, chosen, 'latest')
      if (query.from === 'live') {
        const others = await this.#endsOf(query.also)
        yield* this.#follow(topic, [...ends, ...others], query, signal)
        return
      }
      const starts = await offsetsOf(this.#cluster, chosen, 'earliest')
      const all = ends.map(({ partition, offset: end }) => {
        const start = starts.find(place => place.partition === partition)!.offset
        return { topic, partition, offset: start, end }
      })
      if (query.from === 'newest') yield* this.#readBackwards(all, query, signal)
      else yield* this.#readForwards(await this.#from(all, query), query, signal)
    } catch (error) {
      if (!signal.aborted) yield { error: (error as Error).message }
    }
  }

  async #from(all: readonly Stretch[], { from, at }: MessageQuery): Promise<Stretch[]> {
    if (from === 'oldest') return [...all]
    const wanted =
      from === 'offset' ? all.map(one => ({ ...one, offset: at })) : await offsetsOf(this.#cluster, all, at)
    return all.map(one => {
      const { offset } = wanted.find(({ partition }) => partition === one.partition)!
      return { ...one, offset: Math.min(Math.max(offset, one.offset), one.end) }
    })
  }

  async *#readForwards(
    stretches: readonly Stretch[],
    query: MaskedQuery,
    signal: AbortSignal,
  ): AsyncGenerator<MessageEvent> {
    const search = new Search(query, lengthOf(stretches), this.#schemas)
    for await (const fetched of readStretches(this.#cluster, stretches, signal)) {
      const end = stretches.find(({ partition }) => partition === fetched.partition)!.end
      yield* search.look(fetched, end)
      if (search.isFull) break
    }
    yield* search.finish()
  }

  /** Reads the newest records first: one stretch after another, each further back and longer. */
  async *#readBackwards(
    all: readonly Stretch[],
    query: MaskedQuery,
    signal: AbortSignal,
  ): AsyncGenerator<MessageEvent> {
    const search = new Search(query, lengthOf(all), this.#schemas)
    let left = all.filter(({ offset, end }) => offset < end)
    let length = query.search === '' ? query.limit : firstStretch
    for (; left.length > 0 && !search.isFull && !signal.aborted; length *= 4) {
      const part = left.map(one => ({
        ...one,
        offset: Math.max(one.offset, one.end - Math.min(length, longestStretch)),
      }))
      const found: MessageView[] = []
      const looking = new Search({ ...query, limit: Number.POSITIVE_INFINITY }, null, this.#schemas)
      for await (const fetched of readStretches(this.#cluster, part, signal)) {
        const end = part.find(({ partition }) => partition === fetched.partition)!.end
        for await (const event of looking.look(fetched, end))
          if ('messages' in event) found.push(...event.messages)
          else if ('error' in event) yield event
          else yield search.progress(looking)
        if (found.length > query.limit * 2) found.sort(newestFirst).splice(query.limit)
      }
      yield* search.take(found.sort(newestFirst), looking)
      left = left
        .map((one, index) => ({ ...one, end: part[index]!.offset }))
        .filter(({ offset, end }) => offset < end)
    }
    yield* search.finish()
  }

  /** The ends of all partitions of topics that are separated by commas. */
  async #endsOf(list: string): Promise<PartitionOffset[]> {
    const names = new Set(list.split(',').map(name => name.trim()))
    names.delete('')
    const topics = await Promise.all([...names].map(name => this.#cluster.topic(name)))
    const places = topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((_, partition) => ({ topic, partition })),
    )
    const led = await readable(this.#cluster, places)
    return led.length === 0 ? [] : offsetsOf(this.#cluster, led, 'latest')
  }

  async *#follow(
    topic: string,
    ends: readonly PartitionOffset[],
    query: MaskedQuery,
    signal: AbortSignal,
  ): AsyncGenerator<MessageEvent> {
    const search = new Search({ ...query, limit: Number.POSITIVE_INFINITY }, null, this.#schemas)
    const endless = ends.map(place => ({ ...place, end: Number.POSITIVE_INFINITY }))
    yield search.progress()
    for await (const fetched of readStretches(this.#cluster, endless, signal))
      for await (const event of search.look(fetched, Number.POSITIVE_INFINITY))
        yield 'messages' in event && fetched.topic !== topic
          ? { messages: event.messages.map(message => ({ ...message, topic: fetched.topic })) }
          : event
  }

  close(): void {
    this.#producer.stop()
  }
}

function newestFirst(a: MessageView, b: MessageView): number {
  return b.ts - a.ts || b.offset - a.offset
}

function lengthOf(stretches: readonly Stretch[]): number {
  return stretches.reduce((sum, { offset, end }) => sum + end - offset, 0)
}
