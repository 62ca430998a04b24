// Measures the runs per CPU second of `simulate` under node:test, and the heap after each quarter of the
// runs: `node --expose-gc benchmarks/simulate/rate.ts function|module [RUNS]`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from '@vivarium/testing'
import * as billing from './billing.ts'

const [form, runsText = '200'] = process.argv.slice(2)
assert.ok(form === 'function' || form === 'module', 'the first argument must be function or module')
assert.ok(globalThis.gc, 'start Node with --expose-gc')
const runs = Number(runsText)
const orders = Array.from({ length: 100 }, (_, index) => `order-${index}`)

test(`a program that is given as a ${form}`, async t => {
  const heapMegabytes: number[] = []
  let finished = 0
  await simulate({ runs }, async sim => {
    const charges = new Map<string, string>()
    const charge = sim.wrap('charge', (key: string, order: string) => void charges.set(key, order))
    const start = ({ runBilling }: typeof billing, { bootstrapServers }: { bootstrapServers: string[] }) =>
      runBilling(bootstrapServers, charge)
    if (form === 'module')
      sim.process('billing', { instances: 2, start }, new URL('./billing.ts', import.meta.url))
    else sim.process('billing', { instances: 2 }, context => start(billing, context))
    await sim.produce('orders', orders)
    await sim.untilCaughtUp('billing')
    assert.equal(charges.size, orders.length)
    if (++finished % Math.ceil(runs / 4) !== 0) return
    globalThis.gc!()
    heapMegabytes.push(Math.round(process.memoryUsage().heapUsed / 1e6))
  })
  const { user, system } = process.cpuUsage()
  t.diagnostic(`${(runs / ((user + system) / 1e6)).toFixed(1)} runs per CPU second, including the start`)
  t.diagnostic(`heap: ${heapMegabytes.join(', ')} MB`)
})
