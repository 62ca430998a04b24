import assert from 'node:assert/strict'
import { test } from 'node:test'
import { roles } from '../src/api/users.ts'
import { everybody, mayUse } from '../src/server/users/user.ts'

test('only administrators can read the clients of ZooKeeper from their topic', () => {
  const readers = roles.filter(role => mayUse({ ...everybody, role }, 'topic', 'zookeeper-clients'))
  assert.deepEqual(readers, ['administer'])
})

test('a user who is limited to some topics cannot raise alerts', () => {
  assert.equal(mayUse({ ...everybody, topics: ['alerts-*'] }, 'topic', 'alerts-raised'), false)
})
