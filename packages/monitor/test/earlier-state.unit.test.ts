import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { Incidents } from '../src/alerts/incidents.ts'
import type { AlertRecord } from '../src/records.ts'
import { Story } from './scenes.ts'

/** state.json of a release whose rules took their time from the records, and the alerts that it had sent. */
const earlier = JSON.parse(readFileSync(new URL('earlier-state.json', import.meta.url), 'utf8'))

test('alerts of an earlier release stay open without a second notification, and are resolved under their old keys', () => {
  const story = new Story(earlier.state.engine)
  const incidents = new Incidents()
  incidents.adopt(story.engine.firing, 0)
  const sent = () => incidents.update(story.engine.alerts, story.engine.state.view, () => false)
  const keysOf = (alerts: readonly AlertRecord[]) =>
    alerts.map(({ rule, fingerprint, startsAt }) => [rule, fingerprint, startsAt])
  story.play(60, { metrics: { 'server-3': { role: 'down', values: {}, error: 'refused' } } })
  assert.deepEqual(
    [sent(), story.engine.firing.map(({ id }) => id)],
    [[], earlier.firing.map(({ id }: AlertRecord) => id)],
  )
  story.play(1)
  assert.deepEqual(keysOf(sent().filter(({ state }) => state === 'resolved')), keysOf(earlier.firing))
})
