// Every Avro type, logical type and default gives the same bytes in our formats and tools as in Apache's library for Java.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseExact, parseLossless } from '@vivarium/platform/internal/base'
import { AvroCodec } from '../../../../packages/kafka-client/src/formats/avro-codec.ts'
import { avroCodec } from '../../../../packages/registry/src/codecs/avro.ts'
import { without } from '../../peers.ts'
import { java, linesOf, pathOf } from '../../programs.ts'

/** A type, its name in a union, and a value in Avro's JSON. `shown` is our tools' JSON, where that differs. */
type Sample = { type: string; name: string; json: string; shown?: string }

const plain = (name: string, ...values: string[]): Sample[] =>
  values.map(json => ({ type: `"${name}"`, name, json }))
const logical = (name: string, logicalType: string, json: string): Sample => ({
  type: JSON.stringify({ type: name, logicalType }),
  name,
  json,
})
const fixed = (attributes: object, json: string): Sample => ({
  type: JSON.stringify({ type: 'fixed', name: 'F', size: JSON.parse(json).length, ...attributes }),
  name: 'F',
  json,
})
const decimal = { logicalType: 'decimal', precision: 6, scale: 2 }
const times = ['timestamp', 'local-timestamp'].flatMap(kind =>
  ['millis', 'micros', 'nanos'].map(unit => `${kind}-${unit}`),
)

const scalars: Sample[] = [
  ...plain('boolean', 'true'),
  ...plain('int', '0', '-2147483648', '2147483647'),
  ...plain('long', '0', '4503599627370497', '-9223372036854775808', '9223372036854775807'),
  ...plain('float', '0.1', '-3.4028235e+38'),
  ...plain('double', '0.1', '5e-324', '100000000000000000000'),
  ...plain('bytes', '""', '"\\u0000ÿ"'),
  ...plain('string', '""', '"Grüße 💀"'),
  { type: '{"type":"enum","name":"E","symbols":["A","B"],"default":"A"}', name: 'E', json: '"B"' },
  fixed({}, '"aÿ"'),
  fixed({ logicalType: 'duration' }, '"abcdefghijkl"'),
  fixed({ logicalType: 'uuid' }, '"abcdefghijklmnop"'),
  { ...fixed(decimal, '"ÿø1"'), shown: '-19.99' },
  { type: JSON.stringify({ type: 'bytes', ...decimal }), name: 'bytes', json: '"\\u0007Ï"', shown: '19.99' },
  { ...logical('bytes', 'big-decimal', '"\\u0004\\u0007Ï\\u0006"'), shown: '1.999' },
  logical('string', 'uuid', '"123e4567-e89b-12d3-a456-426614174000"'),
  logical('int', 'date', '20000'),
  logical('int', 'time-millis', '1000'),
  ...['time-micros', ...times].map(name => logical('long', name, '1790000000123456789')),
]

/** Puts a sample into each kind of container, and gives the field a default. */
function placesOf({ type, name, json, shown = json }: Sample) {
  const same = (value: string) => value
  const named = (value: string) => `{"${name}":${value}}`
  const place = (outer: string, around: typeof same, fallback = around(json)) => ({
    schema: `{"type":"record","name":"R","fields":[{"name":"a","type":${outer},"default":${fallback}}]}`,
    json: `{"a":${around(json)}}`,
    shown: `{"a":${around(shown)}}`,
  })
  return [
    place(type, same),
    place(`["null",${type}]`, named, 'null'),
    place(`[${type},"null",{"type":"array","items":"int"}]`, named, json),
    place(`{"type":"array","items":${type}}`, value => `[${value},${value}]`),
    place(`{"type":"map","values":${type}}`, value => `{"k":${value}}`),
    place(
      `{"type":"record","name":"Inner","fields":[{"name":"b","type":${type},"default":${json}}]}`,
      value => `{"b":${value}}`,
    ),
  ]
}

test("our formats and tools write, read and show Avro as Java's library does", {
  skip: without('avro'),
}, async () => {
  const cases = scalars.flatMap(placesOf)
  const input = cases.map(({ schema, json }) => `${schema}\t${json}\n`).join('')
  const lines = linesOf(await java('avro', pathOf('programs/AvroValues.java'), [], { input }))
  assert.equal(lines.length, cases.length)
  for (const [i, { schema, shown }] of cases.entries()) {
    const [written, defaults, digits] = lines[i]!.split(' ') as [string, string, string]
    const bytes = Buffer.from(written, 'hex')
    const tool = avroCodec(schema, [])
    assert.deepEqual(parseLossless(tool.read(bytes)), parseLossless(shown), schema)
    if (digits !== '-') assert.equal(shown, `{"a":${digits}}`)
    assert.deepEqual(
      [tool.write(shown).toString('hex'), tool.write('{}').toString('hex')],
      [written, defaults],
      schema,
    )

    const format = new AvroCodec(parseExact(schema) as never)
    const value = format.read(bytes, AvroCodec.ofWriter(parseExact(schema)))
    assert.deepEqual(
      [format.write(value).toString('hex'), format.write({}).toString('hex')],
      [written, defaults],
      schema,
    )
  }
})
