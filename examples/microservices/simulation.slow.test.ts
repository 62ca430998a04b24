import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { simulate } from 'vivarium/testing'
import { billing } from './billing.ts'
import { connect } from './connect.ts'
import type { Handler, Transport } from './http.ts'
import { prices } from './prices.ts'
import { shop } from './shop.ts'

/** HTTP without sockets. A handler rejects once its process has exited. */
function fakeHttp(): Transport {
  const handlers: Handler[] = []
  return {
    listen: async handler => handlers.push(handler),
    request: (_, port, path, body) => handlers[port - 1]!(path, body),
  }
}

test('under simulated faults, every placed order is invoiced, and no invoice lacks a placed order', () =>
  simulate({ runs: Number(process.env.RUNS ?? 3) }, async sim => {
    const transport = sim.wrap('http', fakeHttp())
    for (const service of [prices, shop, billing])
      sim.process(service.name, { instances: 2 }, async () => service(await connect(transport)))

    const customer = await connect(transport)
    const placed = new Set<string | null>()
    while (placed.size < 10) {
      const order = { id: randomUUID(), item: 'tea', count: 2 }
      const { id, total } = await customer.ask<{ id: string; total: number }>('shop', '/', order)
      assert.equal(total, 8)
      placed.add(id)
    }
    const invoiced = async () => new Set((await sim.consume('invoices')).map(({ key }) => key))
    await sim.until(async () => placed.isSubsetOf(await invoiced()))
    assert.deepEqual(await invoiced(), placed)
  }))
