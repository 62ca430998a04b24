import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findId, findSchema } from '../../src/operations/find.ts'
import { changeMode } from '../../src/operations/settings.ts'
import { Memory, proto, record } from './memory.ts'

const optional = (name: string) => ({ name, type: 'int', default: 0 })
const required = { name: 'required', type: 'int' }

test('every change of a .proto file is a new version, and a change of layout is not', () => {
  const registry = new Memory()
  const texts = [
    'message M { int32 a = 1; } enum E { A = 0; }',
    'message M { int32 a = 1 [(personal) = true]; } enum E { A = 0; }',
    'message M { int32 a = 1 [(personal) = false]; } enum E { A = 0; }',
    'message M { int32 a = 1; } enum E { A = 0; reserved 5; }',
  ]
  assert.deepEqual(
    texts.map(text => registry.register('s', proto(text)).version),
    [1, 2, 3, 4],
  )
  assert.equal(registry.register('s', proto(`// A comment\n${texts[0]}`)).version, 1)
})

test('referencing a newer version of an import creates a new version, or is rejected if it breaks readers', () => {
  const registry = new Memory()
  registry.configure('customer', { compatibilityLevel: 'NONE' })
  for (const type of ['int32', 'int64', 'string'])
    registry.register('customer', proto(`message Customer { ${type} id = 1; }`))
  const customer = (version: number) => ({ name: 'customer.proto', subject: 'customer', version })
  registry.register('old', { ...proto('import "customer.proto";'), references: [customer(1)] })
  const order = (version: number) =>
    registry.register('order', {
      ...proto('import "old.proto"; import "customer.proto"; message Order { Customer c = 1; }'),
      references: [{ name: 'old.proto', subject: 'old', version: 1 }, customer(version)],
    })
  assert.deepEqual([order(1).version, order(2).version, order(1).version], [1, 2, 1])
  assert.throws(() => order(3), { code: 40901 })
})

test('normalizing ignores the order of fields, imports and references', () => {
  const registry = new Memory()
  const references = ['a', 'b'].map(subject => {
    registry.register(subject, proto(`message ${subject.toUpperCase()} {}`))
    return { name: `${subject}.proto`, subject, version: 1 }
  })
  const first = {
    ...proto('import "a.proto"; import "b.proto"; message M { A a = 1; B b = 2; }'),
    references,
  }
  const second = {
    ...proto('import "b.proto"; import "a.proto"; message M { .B b = 2; A a = 1; }'),
    references: references.toReversed(),
  }
  const { id } = registry.register('s', { ...first, normalize: true })
  assert.equal(findSchema(registry, 's', { ...second, normalize: true }, false).id, id)
  assert.throws(() => findSchema(registry, 's', second, false), { code: 40403 })
})

test('later versions inherit metadata and rules, within the defaults and overrides of the configuration', () => {
  const registry = new Memory()
  const ruleSet = { domainRules: [{ name: 'encrypt', type: 'ENCRYPT' }] }
  registry.register('s', { ...record(), metadata: { properties: { owner: 'a' } }, ruleSet })
  assert.equal(registry.register('s', record()).version, 1, 'a producer that knows nothing of rules')
  const second = registry.register('s', record(optional('a')))
  assert.deepEqual([second.metadata, second.ruleSet], [{ properties: { owner: 'a' } }, ruleSet])
  registry.configure('s', {
    defaultMetadata: { properties: { owner: 'nobody', tier: '1' } },
    overrideMetadata: { properties: { site: 'eu' } },
  })
  const third = registry.register('s', { schema: '', metadata: { properties: { owner: 'b', site: 'us' } } })
  assert.deepEqual(
    [third.schema, third.metadata, third.ruleSet],
    [second.schema, { properties: { owner: 'b', tier: '1', site: 'eu' } }, ruleSet],
  )
})

test('a version number that the client specifies is stored in the metadata, and lets the client return to an older schema', () => {
  const registry = new Memory()
  registry.register('s', record())
  registry.register('s', record(optional('a')))
  const again = registry.register('s', { ...record(), version: 'latest' })
  assert.deepEqual(
    [again.version, again.id, again.metadata],
    [3, 3, { properties: { 'confluent:version': '3' } }],
  )
  assert.equal(registry.register('s', { ...record(), version: 'latest' }).version, 3)
  assert.throws(() => registry.register('s', { ...record(), version: 9 }), /must be 4/)
})

test('compatibility groups, the lenient policy and force allow what the level forbids', () => {
  const registry = new Memory()
  const major = (value: string) => ({ metadata: { properties: { major: value } } })
  registry.configure(null, { compatibilityGroup: 'major', compatibilityPolicy: 'LENIENT' })
  registry.register('s', { ...record(), ...major('1') })
  assert.equal(registry.register('s', { ...record(required), ...major('2') }).version, 2)
  assert.throws(() => registry.register('s', { ...record(required), ...major('1') }), { code: 40901 })
  assert.equal(registry.register('s', { ...record(required), ...major('1'), force: true }).version, 3)
  registry.register('j', { schemaType: 'JSON', schema: '{"type":"object"}' })
  assert.equal(
    registry.register('j', {
      schemaType: 'JSON',
      schema: '{"type":"object","properties":{"a":{"type":"null"}}}',
    }).version,
    2,
  )
})

test('validateFields enforces reserved names', () => {
  const registry = new Memory()
  registry.configure('s', { validateFields: true })
  registry.register('s', { ...record(), metadata: { properties: { 'confluent:reserved': 'a, b' } } })
  assert.throws(() => registry.register('s', record(optional('b'))), /the field b has a reserved name/)
  assert.throws(() => registry.register('s', { ...record(), metadata: {} }), /a is no longer reserved/)
})

test('an invalid stored schema never blocks its subject, and a skipped compatibility check is reported', () => {
  const registry = new Memory()
  const value = { subject: 's', version: 1, id: 1, ...proto('not a file'), deleted: false }
  registry.state.apply({ key: { keytype: 'SCHEMA', subject: 's', version: 1 }, value })
  assert.equal(registry.register('s', proto('message M {}')).version, 2)
  assert.match(registry.warnings.join(), /Version 1 of s is excluded from the compatibility check: .*line 1/)

  const remote = (title: string) => ({
    schemaType: 'JSON' as const,
    schema: JSON.stringify({ title, items: { $ref: 'https://example.org/a.json' } }),
  })
  assert.throws(() => registry.register('j', remote('first')), { code: 42201 })
  registry.apply(changeMode(registry.state, 'j', 'IMPORT', false))
  registry.register('j', { ...remote('first'), id: 50 })
  registry.apply(changeMode(registry.state, 'j', 'READWRITE', false))
  assert.equal(registry.register('j', remote('second')).version, 2)
})

test('an import cannot assign an existing id to a different schema', () => {
  const registry = new Memory()
  registry.apply(changeMode(registry.state, null, 'IMPORT', false))
  registry.register('a', { ...record(), id: 5 })
  assert.throws(() => registry.register('b', { ...record(), metadata: { properties: { a: 'b' } }, id: 5 }), {
    code: 42205,
  })
})

test('an id is looked up in the context of its subject, and never guessed', () => {
  const registry = new Memory()
  registry.register('other', record())
  for (const name of ['a', 'b']) registry.register(':.staging:orders', record(optional(name)))
  const subjectOf = (id: number, subject?: string) => findId(registry.state, id, subject).subject
  assert.deepEqual(
    [
      subjectOf(1),
      subjectOf(1, 'unknown'),
      subjectOf(1, 'orders'),
      subjectOf(1, ':.staging:orders'),
      subjectOf(1, ':.staging:'),
    ],
    ['other', 'other', ':.staging:orders', ':.staging:orders', ':.staging:orders'],
  )
  for (const subject of [undefined, 'other', ':.live:orders'])
    assert.throws(() => subjectOf(2, subject), { code: 40403 })
})
