import assert from 'node:assert/strict'
import { test } from 'node:test'
import { staleAmong } from '../../packages/simulator/src/planted-bugs.ts'
import { bugsToPlantIn, type System, systems } from './systems.ts'

for (const system of Object.keys(systems) as System[])
  test(`every planted bug of the simulation of ${system} still applies to the code`, async () => {
    const { plantedBugs } = await bugsToPlantIn(system)
    assert.deepEqual(staleAmong(plantedBugs), [], 'Update the replaced code in planted-bugs.ts')
  })
