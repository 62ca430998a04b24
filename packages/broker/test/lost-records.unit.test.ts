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

test('after a power loss, torn writes are expected until a startup has recovered the logs', async () => {
  const world = new World(1)
  const machine = world.machine('10.0.0.1')
  machine.disk.install('/kafka/meta.properties', '')
  for (const name of ['recovery-point-offset-checkpoint', 'replication-offset-checkpoint'])
    machine.disk.install(`/kafka/${name}`, '0\n1\n#synced 0 1\n')
  const expectsTornWrites = async ({ isKilledEarly }: { isKilledEarly: boolean }) => {
    const losses = new LostRecords({ disk: machine.start().disk, log: silentLog })
    await during(world, losses.find(['/kafka'], { isNewCluster: false }))
    if (!isKilledEarly) await during(world, losses.recovered())
    machine.kill()
    return !losses.untorn.has('/kafka')
  }
  await expectsTornWrites({ isKilledEarly: false })
  machine.losePower()
  assert.equal(await expectsTornWrites({ isKilledEarly: true }), true)
  assert.equal(await expectsTornWrites({ isKilledEarly: false }), true)
  assert.equal(await expectsTornWrites({ isKilledEarly: false }), false)
})
