// `npm start` with more ZooKeeper servers than the time before.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { lateServers } from '../../src/commands/up/late-servers.ts'
import type { PlannedProcess } from '../../src/commands/up/plan/planned.ts'
import { RunningCluster } from '../running-cluster.ts'

test('a secure cluster keeps its data when it grows from one ZooKeeper server to five', async () => {
  const flags = ['--secure', '--brokers', '1', '--no-monitor', '--no-dashboard', '--no-registry']
  await using small = await RunningCluster.start(...flags, '--servers', '1')
  await small.stop()
  await using grown = await RunningCluster.startOn(small.folder, ...flags, '--servers', '5')
  assert.match(grown.output, /server-4, server-5 will start when/)
  assert.doesNotMatch(grown.output, /exited/)
  assert.doesNotMatch(await grown.log('server-1'), /Refusing to follow|no certificate for a host/)
})

test('servers start late only if those without the current data are a majority', () => {
  const lateOf = (previousSize: number, withData: number[], size: number) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'vivarium-growing-'))
    mkdirSync(join(folder.path, 'config'))
    const configFile = join(folder.path, 'config', 'server-1.cfg')
    writeFileSync(configFile, previousSize > 1 ? 'server.1=host:1:2\n'.repeat(previousSize) : '')
    const processes = Array.from({ length: size }, (_, at) => {
      const name = `server-${at + 1}`
      const files = join(folder.path, name, 'version-2')
      mkdirSync(files, { recursive: true })
      writeFileSync(join(files, withData.includes(at + 1) ? 'log.1' : 'snapshot.0'), '')
      return { name, role: 'server', configFile } as PlannedProcess
    })
    return lateServers({ processes, files: new Map() }, folder.path)
  }
  assert.deepEqual(lateOf(1, [1], 3), ['server-3'])
  assert.deepEqual(lateOf(3, [1], 3), ['server-3'], 'the growth was interrupted')
  assert.deepEqual(lateOf(1, [1, 2, 3], 3), ['server-3'], 'the ensemble had shrunk')
  assert.deepEqual(lateOf(1, [], 3), [])
  assert.deepEqual(lateOf(3, [1, 2], 3), [])
  assert.deepEqual(lateOf(3, [1, 2, 3], 5), [])
  assert.deepEqual(lateOf(3, [1], 1), [])
})
