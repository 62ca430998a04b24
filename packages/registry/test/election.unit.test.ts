import assert from 'node:assert/strict'
import { test } from 'node:test'
import { elect, type Identity } from '../src/topic/election.ts'

const member = (host: string, more: Partial<Identity> = {}) => {
  const identity = {
    version: 1,
    host,
    port: 8081,
    master_eligibility: true,
    scheme: 'http',
    ...more,
  } as const
  return { memberId: `id of ${host}`, identity }
}

test('the current leader is re-elected, and without a leader the eligible instance with the lowest address wins', () => {
  assert.equal(elect([member('b'), member('a')]).master, 'id of a')
  assert.equal(elect([member('b', { leader: true }), member('a')]).master, 'id of b')
  assert.equal(elect([member('b'), member('a', { master_eligibility: false })]).master, 'id of b')
  assert.equal(elect([member('a', { master_eligibility: false })]).master, null)
})

test('two instances with one address are an error, because the others could not tell them apart', () => {
  assert.equal(elect([member('a'), member('a')]).error, 1)
  assert.equal(elect([member('a'), member('a', { port: 8082 })]).error, 0)
})
