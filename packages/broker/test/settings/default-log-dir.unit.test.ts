import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { readSettings } from '../../src/settings.ts'

function logDirsOf(line: string, existing?: string): Promise<readonly string[]> {
  const world = new World(1)
  const machine = world.machine('broker')
  machine.disk.install('/server.properties', `zookeeper.connect=zk:2181\n${line}`)
  if (existing !== undefined) machine.disk.install(existing, '')
  const reading = readSettings(machine.start().disk, '/server.properties')
  return during(
    world,
    'the settings are read',
    reading.then(({ logDirs }) => logDirs),
  )
}

test('a broker uses the temporary directory only if that is named, or already has its data', async () => {
  await assert.rejects(logDirsOf(''), /log.dirs.* is not set, and records in .*kafka-logs could be lost/)
  for (const dirs of [
    await logDirsOf('', '/tmp/kafka-logs/meta.properties'),
    await logDirsOf('log.dirs=/tmp/kafka-logs'),
    await logDirsOf('log.dir=/tmp/kafka-logs'),
  ])
    assert.match(dirs.join(), /tmp.kafka-logs$/)
})
