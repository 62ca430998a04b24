import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nodeClock } from '@vivarium/platform/node'
import { KafkaDialect } from '../src/kafka-dialect.ts'
import { type Dialect, Faults, RequestGate } from '../src/request-gate.ts'
import { ZooKeeperDialect } from '../src/zookeeper-dialect.ts'

/** Asserts that these bytes reach the server unchanged, and returns the names of the requests in them. */
function passThrough(dialect: Dialect, hex: string): string[] {
  const bytes = Buffer.from(hex.replaceAll(' ', ''), 'hex')
  const passed: Buffer[] = []
  const names: string[] = []
  new RequestGate(dialect, new Faults(), nodeClock, {
    toServer: chunk => passed.push(chunk),
    toClient: () => assert.fail('the gate has responded'),
    cut: () => assert.fail('the gate has closed the connection'),
    seen: name => names.push(name),
  }).receive(bytes)
  assert.deepEqual(Buffer.concat(passed), bytes)
  return names
}

test('a client that is newer than the broker can negotiate its versions', () => {
  const apiVersions99 = '0000000a 0012 0063 00000001 ffff'
  const apiVersions0 = '0000000a 0012 0000 00000002 ffff'
  assert.deepEqual(passThrough(new KafkaDialect(), apiVersions99 + apiVersions0), ['', 'ApiVersions'])
})

test('a ZooKeeper request without a whole header is left for the server to reject', () => {
  assert.deepEqual(passThrough(new ZooKeeperDialect(), '00000001 00 00000002 0000'), ['connect', ''])
})
