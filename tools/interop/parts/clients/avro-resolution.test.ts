// A value that was written with another schema is read, or refused, as by Apache's library for Java.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { World } from '@vivarium/simulator'
import { AvroCodec } from '../../../../packages/kafka-client/src/formats/avro-codec.ts'
import { without } from '../../peers.ts'
import { java, linesOf, pathOf } from '../../programs.ts'
import { randomPair } from './random-avro.ts'

const defaults: Record<string, unknown> = { null: null, boolean: true, bytes: 'ÿ', string: 'ü', float: 0.5 }

/** The generator changes the type of a field without its default. */
const withFittingDefaults = (schema: string) =>
  JSON.stringify(JSON.parse(schema), (_name, part) =>
    typeof part?.default === 'number' && part.type in defaults
      ? { ...part, default: defaults[part.type] }
      : part,
  )

/** Puts a schema into a record, because Confluent's format treats plain bytes differently. */
const inRecord = (type: string, namespace = '') =>
  `{"type":"record","name":"Top","namespace":"${namespace}","fields":[{"name":"top","type":${withFittingDefaults(type)}}]}`

const outcomeOf = (read: () => unknown) => {
  try {
    return { value: structuredClone(read()) }
  } catch (error) {
    return { problem: (error as Error).message }
  }
}

test("generated pairs of schemas give the values of Java's reader", { skip: without('avro') }, async () => {
  const { chance } = new World(Number(process.env.SEED ?? 1))
  const pairs = Array.from({ length: 3_000 }, (_, i) => {
    // Both directions, so that the reader is the older one too.
    const [reader, writer] = i % 2 === 0 ? randomPair(chance) : randomPair(chance).reverse()
    return [inRecord(reader!), inRecord(writer!, i % 5 === 0 ? 'moved' : '')] as const
  })
  const input = pairs.map(pair => `${pair.join('\t')}\n`).join('')
  const lines = linesOf(await java('avro', pathOf('programs/AvroResolution.java'), [], { input }))
  const counts = { read: 0, refused: 0 }
  const differences: string[] = []
  for (const [i, [readerSchema, writerSchema]] of pairs.entries()) {
    const reader = new AvroCodec(JSON.parse(readerSchema))
    const writer = AvroCodec.ofWriter(JSON.parse(writerSchema))
    for (const sample of lines[i]!.split(' ')) {
      const [written, expected] = sample.split(':') as [string, string]
      const ours = outcomeOf(() => reader.read(Buffer.from(written, 'hex'), writer))
      counts[expected === '-' ? 'refused' : 'read']++
      // Java ignores the names of records, and we do not.
      if (/^[\w.]*T\ds? cannot be read as/.test(ours.problem ?? '') && isRenamed(readerSchema, writerSchema))
        continue
      // In a union, Java wants the namespaces of enums and fixed types to match, which the specification does not.
      if (expected === '-' && ours.problem === undefined && i % 5 === 0) continue
      const isSame =
        expected === '-'
          ? ours.problem !== undefined
          : isDeepStrictEqual(
              ours,
              outcomeOf(() => reader.read(Buffer.from(expected, 'hex'), reader)),
            )
      if (!isSame)
        differences.push(`${readerSchema}\n${writerSchema}\n${sample.slice(0, 80)} ${ours.problem}`)
    }
  }
  assert.equal(
    differences.length,
    0,
    [...differences]
      .sort((a, b) => a.length - b.length)
      .slice(0, 12)
      .join('\n\n'),
  )
  assert.ok(counts.read > 5_000 && counts.refused > 1_000, JSON.stringify(counts))
})

function isRenamed(...schemas: [string, string]): boolean {
  const [reader, writer] = schemas.map(schema => `${schema.match(/(?<="record","name":")\w+/g)}`)
  return reader !== writer
}
