import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Role, silenceMs } from '../src/pair/role.ts'

/** Two monitors that have both become active in the same term, and have then heard each other. */
function reunitedPair(): Role[] {
  const roles = [new Role(), new Role()]
  const standings = roles.map((role, index) => {
    const own = { id: `monitor-${index}`, reach: 3 }
    role.decide(own, 0)
    assert.ok(role.isActive)
    return { ...own, term: role.term, isActive: true, isUndelivering: false }
  })
  for (const [index, role] of roles.entries()) {
    role.hear(standings[1 - index]!, 100)
    role.decide(standings[index]!, 100)
  }
  return roles
}

test('of two monitors that are active in the same term, exactly one stays active', () => {
  assert.equal(reunitedPair().filter(({ isActive }) => isActive).length, 1)
})

test('an active monitor that was suspended resumes on standby', () => {
  const role = reunitedPair().find(({ isActive }) => isActive)!
  role.decide({ id: 'monitor-1', reach: 3 }, 60_000)
  assert.equal(role.isActive, false)
})

test('a standby takes over when its peer falls silent', () => {
  const role = reunitedPair().find(({ isActive }) => !isActive)!
  for (let nowMs = 500; nowMs <= silenceMs + 500; nowMs += 500)
    role.decide({ id: 'monitor-0', reach: 3 }, nowMs)
  assert.equal(role.isActive, true)
})
