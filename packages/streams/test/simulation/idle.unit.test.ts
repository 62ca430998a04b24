// With `idle`, windows close when input stops. Input that an instance has only not read yet must not count as
// late afterwards.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tumbling } from '../../src/index.ts'
import { first, setUp, words } from './stage.ts'

type Stage = Awaited<ReturnType<typeof setUp>>
type Running = Awaited<ReturnType<Stage['run']>>

/** Each begins a delay, and returns the function that ends it. */
const delays: Readonly<Record<string, (stage: Stage, instance: Running) => () => void>> = {
  'is paused': (_, instance) => {
    instance.isPaused = true
    return () => {
      instance.isPaused = false
    }
  },
  'reaches no broker': ({ world, site }) => {
    const brokers = site.cluster.brokers.map(({ host }) => host)
    world.partition([first], brokers, false)
    return () => site.heal()
  },
}

for (const [name, begin] of Object.entries(delays))
  test(`a window waits for the records that arrive while its instance ${name}, and closes when they stop`, async () => {
    const counts: number[] = []
    const stage = await setUp(application =>
      application
        .stream(words)
        .groupByKey()
        .window(tumbling('2s', { grace: 0, emit: 'close', idle: '2s' }))
        .count('counts')
        .toStream()
        .peek(count => counts.push(count!)),
    )
    const { world, run, send } = stage
    const instance = await run(first, { sessionTimeout: '45s' })
    await world.until('it has the task', 30_000, () => instance.tasks.running.size > 0)
    const sendAt = (timestampMs: number) => send({ topic: words.name, key: 'tea', value: '', timestampMs })
    await sendAt(100_000)
    await world.pass(500)
    const end = begin(stage, instance)
    await sendAt(100_500)
    await world.pass(10_000)
    end()
    await world.pass(10_000)
    assert.deepEqual(counts, [2])
  })
