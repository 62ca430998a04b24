import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import { during } from '../../test-support/src/simulation/during.ts'
import { LostRecords } from '../src/replication/lost-records.ts'

test('a loss that the controller knows of does not return after a power loss', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = new World(seed)
    const machine = world.machine('10.0.0.1')
    const losses = new LostRecords({ disk: machine.start().disk, log: silentLog })
    const isMarked = () => machine.disk.textOf('/kafka/.may-lack-records') !== null
    await during(world, losses.find(['/kafka'], { isNewCluster: false }))
    assert.ok(isMarked())
    await during(world, losses.noted())
    machine.losePower()
    assert.ok(!isMarked(), `seed ${seed}`)
  }
})
