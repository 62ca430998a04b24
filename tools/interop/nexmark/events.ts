import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Producer } from '@vivarium/kafka-client'
import { classpath } from '../peers.ts'
import { pathOf } from '../programs.ts'

/** Each kind of event has a topic of that name. */
export const kinds = ['person', 'auction', 'bid'] as const
export type Kind = (typeof kinds)[number]

/** An event as a record. */
export interface NexmarkEvent {
  readonly topic: Kind
  readonly partition?: number
  readonly key: string
  readonly value: string
  readonly timestampMs: number
}

/** Generates `count` events that began a day ago, and returns those of the `wanted` kinds. */
export async function generate(
  count: number,
  perSecond: number,
  wanted: readonly Kind[] = kinds,
): Promise<NexmarkEvent[]> {
  const startMs = Math.floor(Date.now() / 60_000) * 60_000 - 86_400_000
  const args = [pathOf('nexmark/NexmarkEvents.java'), startMs, count, perSecond, wanted].map(String)
  const generator = spawn('java', ['-cp', classpath('nexmark'), ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exit = once(generator, 'exit')
  const events: NexmarkEvent[] = []
  for await (const line of createInterface(generator.stdout)) {
    const topic = line.slice(0, line.indexOf(' ')) as Kind
    const value = line.slice(topic.length + 1)
    const { id, bidder, dateTime } = JSON.parse(value)
    events.push({ topic, key: `${id ?? bidder}`, value, timestampMs: dateTime })
  }
  assert.deepEqual(await exit, [0, null], "Beam's generator has failed")
  return events
}

/** Writes events in pieces. Each piece is acknowledged before the next one is sent. */
export async function write(
  producer: Producer,
  events: readonly NexmarkEvent[],
  pieceSize: number,
): Promise<void> {
  for (let i = 0; i < events.length; i += pieceSize) await producer.send(events.slice(i, i + pieceSize))
}
