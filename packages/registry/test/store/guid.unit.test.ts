import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { guidOf } from '../../src/store/guid.ts'

test('a guid is the MD5 of schema, references, metadata and rules, with their defaults and in sorted order', () => {
  const guid = guidOf({
    schema: '"int"',
    references: [{ name: 'n', subject: 's', version: 258 }],
    metadata: { properties: { b: '2', a: '1' }, tags: { f: ['Y', 'X'] } },
    ruleSet: { domainRules: [{ name: 'r', type: 'CEL', disabled: false }] },
  })
  const parts = '"int"ns\0\0\x01\x02\x01fXYa1b2\x01rTRANSFORMWRITEREADCEL'
  assert.equal(guid.replaceAll('-', ''), createHash('md5').update(parts).digest('hex'))
  assert.match(guid, /^\w{8}(-\w{4}){3}-\w{12}$/)
})

test("a hash stored by Confluent's registry takes precedence over the computed guid", () => {
  assert.equal(guidOf({ schema: '"int"', md5: 'AB'.repeat(16) }), 'abababab-abab-abab-abab-abababababab')
})
