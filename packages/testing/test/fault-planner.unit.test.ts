import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Planner, type Site } from '../src/simulation/plan.ts'

test('the fault planner tries each kind of fault equally often at each operation of a program', () => {
  const site: Site = { count: 10, isWork: true, faults: ['kill', 'pause'] }
  const places = [...'abcdefgh']
  const planner = new Planner()
  planner.learn(planner.plan(0), new Map(places.map(place => [place, site])))
  const faults = Array.from({ length: 99 }, (_, index) => planner.plan(index + 1).faults).flat()
  for (const name of site.faults) {
    const counts = places.map(
      place => faults.filter(fault => fault.name === name && fault.site === place).length,
    )
    assert.ok(Math.min(...counts) > 0 && Math.max(...counts) - Math.min(...counts) <= 1, `${name}: ${counts}`)
  }
})
