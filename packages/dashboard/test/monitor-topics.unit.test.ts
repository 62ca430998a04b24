import assert from 'node:assert/strict'
import { test } from 'node:test'
import { serviceTopics } from '@vivarium/monitor/internal/system-topics'
import { roles } from '../src/api/users.ts'
import { everybody, mayUse } from '../src/server/users/user.ts'

test('only administrators can read the clients of ZooKeeper from their topic', () => {
  const readers = roles.filter(role => mayUse({ ...everybody, role }, 'topic', 'zookeeper-clients'))
  assert.deepEqual(readers, ['administer'])
})

test('a user who is limited to some topics cannot raise alerts', () => {
  assert.equal(mayUse({ ...everybody, topics: ['alerts-*'] }, 'topic', 'alerts-raised'), false)
})

test('a system topic is closed to a restricted user, unless the limit has its exact name', () => {
  for (const limit of [{ topics: ['*'] }, { groups: ['shop-*'] }, { topics: ['*-lag', '_*'] }])
    for (const name of [...serviceTopics, '__consumer_offsets', '__transaction_state'])
      assert.equal(mayUse({ ...everybody, ...limit }, 'topic', name), false, name)
  assert.equal(mayUse({ ...everybody, topics: ['consumer-lag'] }, 'topic', 'consumer-lag'), true)
  assert.equal(mayUse({ ...everybody, groups: ['shop-*'] }, 'topic', 'orders'), true)
  assert.equal(mayUse({ ...everybody, role: 'read' }, 'topic', 'consumer-lag'), true)
})
