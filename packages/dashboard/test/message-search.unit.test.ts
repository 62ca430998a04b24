import assert from 'node:assert/strict'
import { test } from 'node:test'
import { contentOf } from '../src/server/content.ts'
import { matcher } from '../src/server/message-search.ts'

const order = {
  key: Buffer.from('customer-7'),
  value: Buffer.from('{"customer":{"id":7,"name":"Ada Lovelace"},"total":12.5}'),
  headers: [['trace', Buffer.from('abc123')]] as const,
}

test('a message matches if all words occur in key, value or headers, in upper or lower case', () => {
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
