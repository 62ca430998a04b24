import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAlertSettings } from '../../src/alerts/alert-settings.ts'
import { broker, type Scene, Story } from '../scenes.ts'

const line = { level: 'INFO', message: 'Started' } as const
const refused = { role: 'down', values: {}, error: 'connect ECONNREFUSED 10.0.0.2:2181' } as const

/** A story in which `name` has a log file, and has written a line to it. */
function storyOf(name = 'server-2', kind: 'file' | 'network' = 'file') {
  const story = new Story()
  const play = (seconds: number, scene: Scene = {}, step = 1) =>
    story.play(seconds, { ...scene, own: { logSources: { [name]: kind }, ...scene.own } }, step)
  play(1, { logs: [{ ...line, server: name }] })
  const silent = () =>
    story.engine.firing.filter(({ rule }) => rule === 'LogSilent').map(one => one.annotations.summary)
  return { story, play, silent }
}

for (const kind of ['file', 'network'] as const)
  test(`if a server restarts but its ${kind} log gets no new line, LogSilent fires until a line arrives`, () => {
    const { play, silent } = storyOf('server-2', kind)
    play(5, { metrics: { 'server-2': refused } })
    play(70)
    assert.deepEqual(silent(), [
      'The log file of server-2 has had no new line for 1 minute, although server-2 has started since',
    ])
    play(10, { own: { logFiles: { 'server-2': { ageMs: 0, isEmpty: true } } } })
    assert.equal(silent().length, 1, 'logrotate has only replaced the file')
    play(1, { logs: [line] })
    assert.deepEqual(silent(), [])
  })

test('no alert fires for a logged restart, an idle day, or a period in which the server was unreachable', () => {
  const { story, play } = storyOf()
  play(5, { metrics: { 'server-2': refused } })
  play(1, { logs: [line] })
  play(86_400, {}, 3_600)
  play(20, { metrics: { 'server-2': { ...refused, error: 'no response within 2000 ms' } } })
  play(120, {}, 10)
  assert.ok(!story.alerts.some(({ rule }) => rule === 'LogSilent'))
})

test('no alert fires if a server has logged its election some seconds before it serves', () => {
  const { play, silent } = storyOf()
  play(5, { metrics: { 'server-2': refused } })
  play(1, { metrics: { 'server-2': { role: 'looking' } }, logs: [line] })
  play(5, { metrics: { 'server-2': { role: 'looking' } } })
  play(120, {}, 10)
  assert.deepEqual(silent(), [])
})

test('a log file last written before its server started is reported, even if the monitor did not see that start', () => {
  for (const [ageHours, count] of [
    [30, 1],
    [10, 0],
  ] as const) {
    const story = new Story()
    for (let seconds = 0; seconds < 90; seconds += 10) {
      const logFiles = { 'server-2': { ageMs: ageHours * 3_600_000 + seconds * 1000, isEmpty: false } }
      const values = { uptime: 10 * 3_600_000 + seconds * 1000 }
      story.play(
        10,
        { metrics: { 'server-2': { values } }, own: { logSources: { 'server-2': 'file' }, logFiles } },
        10,
      )
    }
    assert.equal(story.firing().filter(rule => rule === 'LogSilent').length, count)
  }
})

test('a restart between two probes is detected from the server’s uptime', () => {
  const { play, silent } = storyOf()
  play(1, { metrics: { 'server-2': { values: { uptime: 500_000 } } } })
  play(10)
  for (let seconds = 0; seconds < 70; seconds++)
    play(1, { metrics: { 'server-2': { values: { uptime: 500 + seconds * 1000 } } } })
  assert.equal(silent().length, 1)
})

test('a log is reported as silent if an election adds no line to it', () => {
  const { play, silent } = storyOf()
  play(10)
  play(70, { metrics: { 'server-1': { role: 'leader' }, 'server-2': { role: 'follower' } } })
  assert.match(silent().join(), /has taken part in an election since/)
})

test("a broker's log that gets no line about a restart is reported", () => {
  const { play, silent } = storyOf('broker-2')
  play(10, { brokers: { brokers: [broker(0), broker(1), { ...broker(2), isUp: false, hasLeft: true }] } })
  play(70)
  assert.equal(silent().length, 1)
})

test('with fileSeconds set, a file without a new line for that long is reported, even without a restart or an election', () => {
  const { story, play, silent } = storyOf()
  story.engine.rules = parseAlertSettings(
    '{ "rules": { "LogSilent": { "fileSeconds": 600 } } }',
    'alerts.json',
  ).rules
  play(590, {}, 10)
  assert.deepEqual(silent(), [])
  play(20, {}, 10)
  assert.equal(silent().length, 1)
})
