import assert from 'node:assert/strict'
import { test } from 'node:test'
import { itemsOf, packItems, parseDeclaration, unpackItems } from '../src/tasks/declaration.ts'

test('the record of 8,000 declared ACLs fits into a ConfigMap', () => {
  const acls = Array.from({ length: 2_000 }, (_, index) => ({
    principal: `User:service-${index}`,
    topic: `orders-${index}`,
    operations: ['Read', 'Write', 'Describe', 'DescribeConfigs'],
  }))
  const items = itemsOf(parseDeclaration('the values', () => JSON.stringify({ acls })))
  const packed = packItems(items)
  assert.ok(packed.length < 2 ** 20)
  assert.deepEqual(unpackItems(packed), items)
})

test('an entry that would set nothing is refused', () => {
  const denial = { principal: 'User:anna', operations: ['Read'], permission: 'deny' }
  const parse = (declared: object) => () => parseDeclaration('the file', () => JSON.stringify(declared))
  assert.throws(
    parse({ acls: [denial] }),
    /An ACL needs a topic, group, transactionalId or cluster.*acls\[0\]/s,
  )
  assert.throws(parse({ acls: [{ ...denial, topic: 't', operations: [] }] }), /acls\[0\].operations/)
  assert.throws(parse({ quotas: [{ user: 'anna', limits: {} }] }), /A quota needs a limit/)
  assert.equal(itemsOf(parse({ acls: [{ ...denial, cluster: true }] })()).length, 1)
})
