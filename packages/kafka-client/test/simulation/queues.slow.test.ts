import { test } from 'node:test'
import { work } from './working.ts'

const [first, last] = (process.env.QUEUE_SEED ?? '1-6').split('-').map(Number)

test('workers that share a queue do every job, and none twice without a fault', async () => {
  for (let seed = first!; seed <= (last ?? first!); seed++) await work(seed)
})
