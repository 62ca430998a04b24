import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { maskFor } from '../src/server/users/masks.ts'

const mask = maskFor([{ topics: ['customers'], fields: ['email', 'card.number'] }], 'customers')!
const secret = 'S3CR3T'
const maskedValue = (content: unknown) => JSON.parse(String(mask.value(Buffer.from(JSON.stringify(content)))))
const headerOf = (name: string, text: string) => String(mask.header(name, Buffer.from(text)))

test('a field is hidden in an optional Avro record, in another letter case, under a flat key, and in JSON inside a string', () => {
  assert.deepEqual(maskedValue({ card: { 'shop.Card': { number: secret, brand: 'visa' } } }), {
    card: { 'shop.Card': { number: '***', brand: 'visa' } },
  })
  assert.deepEqual(maskedValue({ EMail: secret, 'card.number': secret, number: 7 }), {
    EMail: '***',
    'card.number': '***',
    number: 7,
  })
  assert.deepEqual(maskedValue({ card: JSON.stringify({ number: secret, brand: 'visa' }) }), {
    card: '{"number":"***","brand":"visa"}',
  })
})

test('text that assigns a hidden field is hidden, and text that only mentions it is not', () => {
  assert.deepEqual(maskedValue([`?email=${secret}`, `{"email": "${secret}`, 'sent by email']), [
    '***',
    '***',
    'sent by email',
  ])
})

test('a dead letter shows where it came from, but not its error, which may quote the value', () => {
  assert.equal(headerOf('__connect.errors.exception.message', `invalid address ${secret}`), '***')
  assert.equal(headerOf('__connect.errors.topic', 'customers'), 'customers')
})

test('a key with an unknown schema is hidden, and a plain key is not', () => {
  assert.equal(String(mask.key(Buffer.from(`\0\0\0\0\x07${secret}`))), '***')
  assert.equal(String(mask.key(Buffer.from('c1'))), 'c1')
})

test('however a hidden field is wrapped, its value appears in no key, value or header', async () => {
  const anyCase = (name: string) => fc.mixedCase(fc.constant(name))
  const name = fc.oneof(fc.string(), fc.constantFrom('__proto__', 'constructor', 'a.b'))
  const wrapper = fc.oneof(
    name.map(key => (inner: unknown) => Object.fromEntries([[key, inner]])),
    fc.jsonValue({ maxDepth: 1 }).map(other => (inner: unknown) => [other, inner]),
    fc.constant((inner: unknown) => JSON.stringify(inner)),
    fc.constant((inner: unknown) => `failed: ${JSON.stringify(inner)}`),
  )
  const wrapping = fc
    .array(wrapper, { maxLength: 3 })
    .map(all => (inner: unknown) => all.reduce((part, wrap) => wrap(part), inner))
  const field = fc.oneof(
    fc.oneof(anyCase('email'), anyCase('card.number')).map(key => ({ [key]: secret })),
    fc
      .tuple(anyCase('card'), wrapping, anyCase('number'))
      .map(([card, wrap, number]) => ({ [card]: wrap({ [number]: secret }) })),
  )
  await fc.assert(
    fc.property(field, wrapping, (content, wrap) => {
      const bytes = Buffer.from(JSON.stringify(wrap(content)))
      for (const shown of [mask.key(bytes), mask.value(bytes), mask.header('context', bytes)])
        assert.equal(shown!.includes(secret), false, String(shown))
    }),
    { seed: 55, numRuns: 500 },
  )
})

test('the errors of stream applications and of Spring are hidden too, and so are long binary keys and headers', () => {
  for (const name of [
    '__streams.errors.message',
    '__streams.errors.stacktrace',
    'kafka_dlt-exception-message',
  ])
    assert.equal(headerOf(name, `invalid address ${secret}`), '***')
  const packed = Buffer.concat([
    Buffer.of(0x81, 0xa5),
    Buffer.from('email'),
    Buffer.of(0xa6),
    Buffer.from(secret),
  ])
  assert.deepEqual([String(mask.key(packed)), String(mask.header('context', packed))], ['***', '***'])
})
