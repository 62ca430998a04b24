import { test } from 'node:test'
import { live, liveOnFullDisks } from './workload.ts'

// SEEDS=1000 SEED=5000 tries 1000 seeds, beginning with 5000. Each seed crashes five times.
const seeds = Number(process.env.SEEDS ?? 60)
const first = Number(process.env.SEED ?? 0)

test('after a crash at any moment, a log has all promised records, and none that were never written', async () => {
  for (let seed = first; seed < first + seeds; seed++) await live(seed)
})

test('a log on a full disk keeps all acknowledged records, and works again when there is room', async () => {
  for (let seed = first; seed < first + seeds / 2; seed++) await liveOnFullDisks(seed)
})
