// Two instances on different machines answer each other's queries. The machines are network namespaces,
// joined by a virtual cable.
import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { pathOf } from '../../programs.ts'

const isolated = ['--map-root-user', '--net']
const canIsolate = spawnSync('unshare', [...isolated, 'ip', 'link', 'add', 'type', 'veth']).status === 0

test('instances that listen on all addresses reach each other, and those on loopback say why they cannot', {
  skip: !canIsolate && 'needs unshare, ip and the permission to create network namespaces',
}, async () => {
  const program = [process.execPath, pathOf('programs/streams-machine.ts')]
  const { stdout } = await promisify(execFile)('unshare', [...isolated, ...program], { timeout: 120_000 })
  const { open, loopback } = JSON.parse(stdout)
  assert.deepEqual(open, [
    { address: '10.9.0.1:8090', answer: 20 },
    { address: '10.9.0.2:8090', answer: 20 },
  ])
  assert.equal(loopback.length, 2)
  for (const { answer } of loopback) assert.match(answer, /several instances advertise 127\.0\.0\.1:8091 /)
})
