import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from 'vivarium/testing'
import { paint } from './painter.ts'

const pictures = Array.from({ length: 20 }, (_, i) => `${i}.jpg`)

test('under simulated faults, every picture gets a thumbnail, and a corrupt picture goes to the dead letter queue', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    sim.process('painter', { instances: 2 }, ({ bootstrapServers, instance }) =>
      paint(bootstrapServers, 100 * instance),
    )
    await sim.produce('pictures', ['notes.txt', ...pictures])
    await sim.untilCaughtUp('painters')
    assert.deepEqual(new Set((await sim.consume('thumbnails')).map(({ key }) => key)), new Set(pictures))
    assert.ok((await sim.consume('spoilt-pictures')).some(({ value }) => value === 'notes.txt'))
  }))
