import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { runCommand } from '../run-command.ts'

test('vivarium users reports no change that the dashboard would reject', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-users-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'people.json')
  const run = (line: string) => runCommand('users', [...line.split(' '), '--file', file])
  const names = () => Object.keys(JSON.parse(readFileSync(file, 'utf8')).people)
  assert.equal((await run('add will --no-password')).exitCode, 0)
  const { exitCode, stderr } = await run('add temp --no-password --topics shop-*,')
  assert.deepEqual([exitCode, names()], [1, ['will']])
  assert.match(stderr, /^Nothing has changed.*people\.temp\.topics/)

  writeFileSync(
    file,
    JSON.stringify({ people: { will: { role: 'read' }, temp: { role: 'read', topics: [''] } } }),
  )
  assert.equal((await run('remove will')).exitCode, 1)
  for (const name of ['temp', 'will']) assert.equal((await run(`remove ${name}`)).exitCode, 0)
  assert.deepEqual(names(), [])
})
