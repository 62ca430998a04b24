import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runParts } from '../../benchmarks/rig/parts.ts'
import { more, type Row } from '../../benchmarks/rig/results.ts'
import { inRounds, type Limits, orderOf } from '../../benchmarks/rig/rounds.ts'

const limits = { precision: 0.05, seconds: 100 }
const steady = () => 100
const noisy = (round: number) => (round % 2 === 0 ? 50 : 200)

/** Counts the rounds of sides whose turns take one simulated second. */
async function roundsOf(limits: Limits, values: Record<string, (round: number) => number>): Promise<number> {
  let nowMs = 0
  const turnOf = (valueIn: (round: number) => number) => async (round: number) => {
    nowMs += 1000
    return [more('writes', '1/s', valueIn(round))]
  }
  const turns = Object.fromEntries(Object.entries(values).map(([name, valueIn]) => [name, turnOf(valueIn)]))
  const [row] = await inRounds(limits, turns, () => nowMs)
  return row!.samples.ours!.length
}

test('rounds end once the interval is narrow, but not before the fifth', async () => {
  assert.equal(await roundsOf(limits, { ours: noisy, apache: noisy }), 5)
  assert.equal(await roundsOf(limits, { ours: round => 100 + 10 * (round % 2), apache: steady }), 7)
})

test('a wide interval to any side keeps the rounds going until the time limit', async () => {
  assert.equal(await roundsOf(limits, { ours: steady, baseline: steady, apache: noisy }), 33)
  assert.equal(await roundsOf(limits, { ours: noisy }), 100)
})

test('beyond the time limit, a comparison gets three rounds and a lone side gets one', async () => {
  assert.equal(await roundsOf({ ...limits, seconds: 1 }, { ours: steady, apache: noisy }), 3)
  assert.equal(await roundsOf({ ...limits, seconds: 1 }, { ours: noisy }), 1)
})

test('a fixed number of rounds overrides precision and time', async () => {
  assert.equal(await roundsOf({ ...limits, rounds: 1 }, { ours: steady, apache: noisy }), 1)
  assert.equal(await roundsOf({ ...limits, rounds: 70 }, { ours: steady, apache: steady }), 70)
})

test('each side goes first, and follows each other side, equally often', () => {
  for (const sides of [[...'ab'], [...'abc'], [...'abcd']]) {
    const orders = Array.from({ length: 2 * sides.length }, (_, round) => orderOf(sides, round).join(''))
    for (const side of sides) {
      assert.equal(orders.filter(order => order.startsWith(side)).length, 2)
      for (const next of sides.filter(other => other !== side))
        assert.equal(orders.filter(order => order.includes(side + next)).length, 2)
    }
  }
})

test('a part that fails is reported, keeps its rows, and does not stop the next part', async () => {
  const row = (workload: string): Row => ({
    workload,
    unit: 's',
    isMoreBetter: false,
    samples: { ours: [1] },
  })
  async function* failing() {
    yield row('before')
    throw new Error('a broker exited')
  }
  async function* next() {
    yield row('after')
  }
  const events: string[] = []
  await runParts([failing, next], null, {
    row: ({ workload }) => events.push(workload),
    failure: error => events.push(String(error)),
  })
  assert.deepEqual(events, ['before', 'Error: a broker exited', 'after'])
})
