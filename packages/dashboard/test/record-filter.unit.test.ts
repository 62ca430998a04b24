import assert from 'node:assert/strict'
import { test } from 'node:test'
import { contentOf } from '../src/server/records/content.ts'
import type { Payload } from '../src/server/records/decoder.ts'
import { Filter } from '../src/server/records/filter.ts'
import { LatestOffsets } from '../src/server/records/latest-offsets.ts'
import { columnsAt, ScannedRecord } from '../src/server/records/record.ts'

const metadata = {
  topic: 'orders',
  partition: 1,
  offset: 7,
  ts: 1e12,
  transaction: undefined,
  producerId: undefined,
}
const recordOf = (payload: Payload, unionBranches?: ReadonlySet<string>) =>
  new ScannedRecord(metadata, {
    ...payload,
    stored: payload,
    valueDecoding: unionBranches && { unionBranches },
  })
const withValue = (text: string, unionBranches?: ReadonlySet<string>) =>
  recordOf({ key: null, value: Buffer.from(text), headers: [] }, unionBranches)
const matcher = (search: string) => (payload: Payload) => new Filter(search).matches(recordOf(payload))

const order = {
  key: Buffer.from('customer-7'),
  value: Buffer.from('{"customer":{"id":7,"name":"Ada Lovelace"},"total":12.5}'),
  headers: [['trace', Buffer.from('abc123')]] as const,
}

test('a record matches if all words occur in key, value or headers, in upper or lower case', () => {
  const finds = (search: string, expected: boolean) => assert.equal(matcher(search)(order), expected, search)
  finds('', true)
  finds('ada', true)
  finds('CUSTOMER-7 lovelace', true)
  finds('ada grace', false)
  finds('"ada lovelace"', true)
  finds('"lovelace ada"', false)
  finds('trace', true)
  finds('abc123', true)
})

test('path.to.field=value searches a field of a JSON value', () => {
  const finds = (search: string, expected: boolean) => assert.equal(matcher(search)(order), expected, search)
  finds('customer.id=7', true)
  finds('customer.id=8', false)
  finds('total=12.5 ada', true)
  finds('customer.id.deeper=7', false)
  const list = { key: null, value: Buffer.from('{"tags":["red","blue"]}'), headers: [] }
  assert.deepEqual([matcher('tags.1=blue')(list), matcher('tags.0=blue')(list)], [true, false])
  assert.equal(matcher('id=7')({ key: null, value: Buffer.from('id, but no JSON'), headers: [] }), false)
})

test('text is distinguished from binary data, even if it is cut within a character', () => {
  assert.deepEqual(contentOf(Buffer.from('héllo')), { text: 'héllo' })
  assert.deepEqual(contentOf(Buffer.from('héllo'), 2), { text: 'h', cut: 6 })
  assert.deepEqual(contentOf(Buffer.from([0, 1, 255])), { base64: 'AAH/' })
})

test('a byte order mark is part of the text', () => {
  assert.deepEqual(contentOf(Buffer.from('\ufeffa')), { text: '\ufeffa' })
})

test('a search with an operator is an expression over the fields, key, headers and metadata', () => {
  const expectations = {
    'total>12': true,
    'total > 13': false,
    'total * 2 == 25 && customer.id % 2 == 1': true,
    'value.customer.name != "Ada Lovelace"': false,
    '!has(value.email)': true,
    'key.startsWith("customer-") && headers["trace"] == "abc123"': true,
    '"span" in headers': false,
    'customer.id in [6, 7]': true,
    '(customer.name).matches("(?i)^ada")': true,
    'partition == 1 && offset >= 7 && size > 60 && transaction == null': true,
    'timestamp < timestamp("2002-01-01T00:00:00Z")': true,
  }
  for (const [search, expected] of Object.entries(expectations)) {
    const filter = new Filter(search)
    assert.deepEqual([filter.matches(recordOf(order)), filter.notice], [expected, null], search)
  }
})

test('long ids keep their digits, and a field may be named type', () => {
  const record = withValue('{"id": 9007199254740993, "type": "paid", "items": [{"n": 1}, {"n": 5}]}')
  const finds = (search: string) => new Filter(search).matches(record)
  assert.deepEqual(['id == 9007199254740993', 'id == 9007199254740992'].map(finds), [true, false])
  assert.deepEqual(['id=9007199254740993', 'id=9007199254740992'].map(finds), [true, false])
  assert.ok(finds('type == "paid" && items.exists(i, (i.n > 9) || i.n == 5)'))
})

test('an optional Avro field is compared like any other', () => {
  const record = withValue('{"card": {"shop.Card": {"limit": {"int": 5}}}}', new Set(['shop.Card', 'int']))
  for (const search of ['card.limit > 4', 'card.limit=5', 'card.limit.int=5'])
    assert.ok(new Filter(search).matches(record), search)
})

test('a search without matches says how it was read, if its user may have meant something else', () => {
  const hintOf = (search: string) => {
    const filter = new Filter(search)
    assert.ok(!filter.matches(withValue('{"city":"New York","amount":2}')), search)
    return filter.hint
  }
  assert.match(hintOf('city = New York')!, /^Searched for city="New" and the text "York"\./)
  assert.match(hintOf('city="new york"')!, /^A record has city="New York"\. .* must match in case/)
  for (const search of ["'New York'", 'city:York', 'New*', 'York OR Rome', 'city="New York" AND amount=2'])
    assert.match(hintOf(search)!, /^Searched for /, search)
  for (const search of ['Rome', 'old town', 'city=Rome amount=2', 'amount > 2'])
    assert.equal(hintOf(search), null)
})

test('a filter that probably does not do what the user intended produces a notice', () => {
  const noticeOf = (search: string) => {
    const filter = new Filter(search)
    assert.equal(filter.matches(recordOf(order)), false)
    return filter.notice!
  }
  assert.match(noticeOf('totl > 3'), /could not be evaluated for 1 record: Unknown variable: totl/)
  assert.match(noticeOf('customer.name > 3'), /no such overload/)
  assert.match(noticeOf('key.matches("(")'), /could not be evaluated/)
  assert.match(noticeOf('size(key)'), /neither true nor false/)
  assert.match(noticeOf('constructor == 1'), /Unknown variable/)
  assert.match(noticeOf('total > '), /Searched as words.*position 9/)
})

test('text that only looks like an expression is still found', () => {
  const record = withValue('<order>dGVzdA==</order> a > b')
  for (const search of ['<order>', 'dGVzdA==', '"a > b"'])
    assert.ok(new Filter(search).matches(record), search)
})

test('no expression can keep the dashboard busy', () => {
  assert.equal(new Filter('value.matches("^(a+)+$")').matches(withValue(`${'a'.repeat(100)}!`)), false)
  const loops = [...'abcdefghijklmnop'].reduce((inner, name) => `value.all(${name}, ${inner})`, 'true')
  assert.throws(() => new Filter(loops).matches(withValue('[1,2,3,4,5,6,7,8,9]')), /Use fewer nested loops/)
  assert.match(new Filter('size([key].map(k, k + k)) > 0').notice!, /map\(\) is not supported/)
})

test('a column is a path into the value, the headers or the metadata', () => {
  assert.deepEqual(columnsAt('customer.id, customer,headers.trace,size,missing')(recordOf(order)), [
    ...['7', '{"id":7,"name":"Ada Lovelace"}', 'abc123', '66', null],
  ])
  assert.deepEqual(columnsAt('a.b,value.size')(withValue('{"a.b": 1, "size": "XL"}')), ['1', 'XL'])
})

test('the key limit of a latest-value search applies to all searched topics together', () => {
  const latest = new LatestOffsets(2)
  for (const topic of ['a', 'b', 'a']) latest.add(order.key, { ...metadata, topic })
  assert.throws(() => latest.add(order.key, { ...metadata, topic: 'c' }), /more than 2 keys/)
})

test('columns and searches keep every digit of a number', () => {
  const text = '{"amount":12345678.123456789012,"price":10.50,"tax":0.5,"big":1e400,"all":[1.0],"zip":7}'
  const record = withValue(text)
  assert.deepEqual(columnsAt('amount,price,big,all,price.rawJSON,value')(record), [
    ...['12345678.123456789012', '10.50', '1e400', '[1.0]', null, text],
  ])
  assert.deepEqual(columnsAt('a')(withValue('{"a":{"double":1.0}}', new Set(['double']))), ['1.0'])
  const finds = (search: string) => new Filter(search).matches(record)
  for (const search of ['price=10.50', 'price=10.5', 'price=1.05e1', 'tax=0.50', 'all.0=1', 'price > 10.4'])
    assert.ok(finds(search), search)
  assert.ok(finds('amount=12345678.123456789012'))
  for (const search of ['amount=12345678.123456789013', 'price=105', 'price=-10.5', 'zip=007', 'zip=70'])
    assert.ok(!finds(search), search)
  assert.ok(!new Filter('version=1.10').matches(withValue('{"version":"1.1"}')))
})

test('a field may be named like a type, a namespace or a reserved word of CEL', () => {
  const names = 'bytes list string map int uint double bool null_type google cel optional namespace package'
  for (const name of names.split(' ')) {
    const record = withValue(`{"${name}": 5, "items": [1]}`)
    const finds = (search: string) => new Filter(search).matches(record)
    assert.deepEqual([`${name} > 4 && ${name} == 5`, `${name} != 5`].map(finds), [true, false], name)
  }
  const record = withValue('{"string": "a", "list": [1], "bytes": 2}')
  for (const search of [
    'type(string) == string && list == type(list)',
    'type(bytes) in [int, double] && string(bytes) == "2"',
    'list.exists(int, int == 1) && optional.of(1).hasValue()',
    'list.all(n,bytes > n)',
    'type(timestamp) == google.protobuf.Timestamp',
  ])
    assert.ok(new Filter(search).matches(record), search)
})

test('a search for an id does not match part of a longer id', () => {
  const finds = (id: string, key: string, value: string, header = '') =>
    new Filter('', id).matches(
      recordOf({ key: Buffer.from(key), value: Buffer.from(value), headers: [['h', Buffer.from(header)]] }),
    )
  for (const text of ['o-1', 'o-17', 'no-1', 'O-1', 'o-1-a', 'o-1.5']) {
    const found = [
      finds('o-1', text, ''),
      finds('o-1', `{"id":"${text}"}`, ''),
      finds('o-1', '', `{"for":["${text}"]}`),
      finds('o-1', '', `<id>${text}</id>`),
      finds('o-1', '', '', text),
    ]
    assert.deepEqual(found, Array(5).fill(text === 'o-1'), text)
  }
  assert.deepEqual([finds('42', '', '{"n":42}'), finds('42', '', '{"n":42.5}')], [true, false])
  assert.ok(finds('{"id": (1}', '{"id": (1}', ''))
})
