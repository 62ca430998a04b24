import assert from 'node:assert/strict'
import { test } from 'node:test'
import { brokerEvents, serverEvents } from '../src/server/history/events.ts'

test('a failure that falls into a gap between samples is not dated to the end of the gap', () => {
  const alerts = [
    { rule: 'BrokerDown', labels: { broker: 'broker-1' }, startsAt: 4_000 },
    { rule: 'ServerDown', labels: { server: 'server-1' }, startsAt: 4_000 },
  ] as never
  const eventsAt = (downMs: number, context = {}) => {
    const brokers = [0, downMs].map(ts => ({ ts, brokers: [{ id: 1, isUp: ts === 0 }] }))
    const servers = [0, downMs].map(ts => ({
      ts,
      server: 'server-1',
      role: ts === 0 ? 'follower' : 'down',
      values: {},
    }))
    const events = [...brokerEvents(brokers as never, context), ...serverEvents(servers as never, context)]
    return [...new Set(events.map(({ ts, text }) => `${ts} ${text.replace(/^\S+ /, '')}`))]
  }
  assert.deepEqual(eventsAt(2_000, { alerts }), ['2000 stopped responding'])
  assert.deepEqual(eventsAt(600_000, { alerts }), ['4000 stopped responding'])
  assert.deepEqual(eventsAt(600_000), ['600000 was found down, after up to 10 min without samples'])
  assert.deepEqual(eventsAt(600_000, { stepMs: 600_000 }), ['600000 stopped responding'])
})
