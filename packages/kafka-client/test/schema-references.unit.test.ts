import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avro, schemasInMemory } from '../src/formats/avro.ts'
import { type SchemaWithReferences, selfContained } from '../src/formats/references.ts'

test('an Avro schema can use types of other subjects', () => {
  const text = 'string' as const
  const country = {
    type: 'record',
    name: 'Country',
    namespace: 'geo',
    fields: [{ name: 'code', type: text }],
  }
  const address = {
    type: 'record',
    name: 'shop.Address',
    fields: [
      { name: 'city', type: text },
      { name: 'country', type: 'geo.Country' },
    ],
  }
  const customer = {
    type: 'record',
    name: 'Customer',
    namespace: 'shop',
    fields: [
      { name: 'home', type: 'Address' },
      { name: 'others', type: { type: 'array', items: 'Address' } },
      { name: 'born', type: ['null', 'geo.Country'] },
    ],
  }
  const stored: Record<string, SchemaWithReferences> = {
    country: { schema: JSON.stringify(country) },
    address: { schema: JSON.stringify(address), references: [{ subject: 'country', version: 1 }] },
  }
  const references = ['address', 'country'].map(subject => ({ subject, version: 1 }))
  const schema = selfContained(
    { schema: JSON.stringify(customer), references },
    ({ subject }) => stored[subject]!,
  )
  const customers = avro(schemasInMemory(), 'customers-value', JSON.parse(schema))
  const home = { city: 'Lyon', country: { code: 'FR' } }
  const value = { home, others: [home], born: { code: 'IT' } }
  const bytes = Buffer.from(customers.serialize(value))
  const read = customers.deserialize(bytes, 0, bytes.length)
  assert.deepEqual(JSON.parse(JSON.stringify(read)), value)
})
