import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { first, others, setUp, words } from './stage.ts'

test('a global table reads a partition that is added while the application runs', async () => {
  const { run, send, resultOf, world, admin } = await setUp((application, report) => {
    const table = application.globalTable(others)
    application
      .stream(words)
      .leftJoin(
        'meanings',
        table,
        (_value, key) => key,
        (_value, meaning) => `${meaning}`,
      )
      .peek(meaning => report(meaning))
  })
  await run(first)
  await during(world, 'the topic grows', new Admin(admin).createPartitions(others.name, 2))
  await world.pass(2_000)
  await send({ topic: others.name, partition: 1, key: 'apple', value: 'fruit' })
  await world.pass(5_000)
  assert.equal(await resultOf('apple'), 'fruit')
})
