import type { ConfigEntry, OutgoingRecord } from '@vivarium/kafka-client'

/** The header of a record batch. */
const batchHeaderBytes = 61

/**
 * Throws if the brokers would refuse a record because of its topic's configuration. An import checks each
 * record with this function, so that it fails before it has produced a part of its file.
 */
export function checkLimits(record: OutgoingRecord, configs: readonly ConfigEntry[], nowMs: number): void {
  const { topic, key, timestampMs } = record
  const config = (name: string) => configs.find(entry => entry.name === name)?.value ?? undefined
  if (key == null && config('cleanup.policy')?.includes('compact'))
    throw new Error(`the record has no key, but ${topic} is compacted. Add a key`)
  const [sizeBytes, maxBytes] = [sizeAloneInBatch(record), Number(config('max.message.bytes'))]
  if (sizeBytes > maxBytes)
    throw new Error(
      `the record needs ${sizeBytes} bytes, but max.message.bytes of ${topic} is ${maxBytes}. Shorten the record, or raise that limit`,
    )
  if (timestampMs === undefined || config('message.timestamp.type') === 'LogAppendTime') return
  const side = timestampMs < nowMs ? 'before' : 'after'
  for (const name of [`message.timestamp.${side}.max.ms`, 'message.timestamp.difference.max.ms'])
    if (Math.abs(timestampMs - nowMs) > Number(config(name)))
      throw new Error(
        `the timestamp is further from now than ${name} of ${topic} allows. Import without keeping timestamps, or raise that limit`,
      )
}

/** The size of an uncompressed batch that holds only this record. */
function sizeAloneInBatch({ key, value, headers = [] }: OutgoingRecord): number {
  const field = (content: string | Uint8Array | null | undefined) => {
    const length = content == null ? 0 : Buffer.byteLength(content)
    return varintBytes(length) + length
  }
  // The attributes, the timestamp delta and the offset delta take one byte each.
  let body = 3 + field(key) + field(value) + varintBytes(headers.length)
  for (const [name, content] of headers) body += field(name) + field(content)
  return batchHeaderBytes + varintBytes(body) + body
}

/** A varint has seven bits in each byte, and its zigzag encoding takes one bit for the sign. */
function varintBytes(value: number): number {
  return Math.ceil((33 - Math.clz32(value)) / 7)
}
