import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { ensembleOf, type Member } from '../../../test-support/src/simulation/ensemble.ts'

const tries = 100

interface Restore {
  world: World
  server: Member
  isDone: () => boolean
}

/** Begins to restore a snapshot with `/old` and without `/new` on a standalone server. */
async function beginRestore(): Promise<Restore> {
  const world = new World(17)
  const server = ensembleOf(1, world).members[0]!
  server.boot()
  await world.until('it serves', 10_000, () => server.isServing)
  const client = clientOn('10.0.1.1', world, `${server.host}:2181`)
  await during(world, client.create('/old'))
  await during(world, server.server!.database.saveSnapshot())
  const files = [...world.machine(server.host).disk.image()]
  const [, snapshot] = files.findLast(
    ([path, content]) => path.includes('/snapshot.') && content.includes('/old'),
  )!
  await during(world, client.delete('/old'))
  await during(world, client.create('/new'))
  let isDone = false
  const chunks = (async function* () {
    yield Buffer.from(snapshot)
  })()
  server.server!.restore(chunks).then(
    () => {
      isDone = true
    },
    () => {},
  )
  return { world, server, isDone: () => isDone }
}

test('a power loss at any step of a restore leaves the old or the new state, and always the new one after the reply', async () => {
  const whole = await beginRestore()
  const first = whole.world.steps
  await whole.world.until('it is restored', 10_000, whole.isDone)
  const steps = whole.world.steps - first + 5
  const found = new Set<string>()
  for (let at = 0; at < steps; at += Math.max(1, Math.floor(steps / tries))) {
    const { world, server, isDone } = await beginRestore()
    await world.timeline.run(world.nowMs + 10_000, () => world.steps >= first + at)
    const wasDone = isDone()
    server.losePower()
    server.boot()
    await world.until('it serves again', 10_000, () => server.isServing)
    const { nodes } = server.server!.tree
    const state = ['/old', '/new'].filter(path => nodes.has(path)).join()
    assert.match(state, wasDone ? /^\/old$/ : /^\/(old|new)$/, `at step ${at} of ${steps}`)
    found.add(`${state} ${wasDone}`)
  }
  assert.deepEqual([...found].sort(), ['/new false', '/old false', '/old true'])
})
