import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type FlowStructure, layOutFlow } from '../src/web/flow-layout.ts'

const longName = 'com.shop.eu-west-1.fulfilment.billing'
const structure: FlowStructure = {
  nodes: ['archive', 'auditor', 'checkout', 'orders', longName].map(id => ({
    id,
    name: id,
    isProducer: id === 'checkout',
    hasTraffic: id === 'orders',
  })),
  links: [
    ['archive', 'auditor'],
    ['checkout', 'orders'],
    ['orders', longName],
  ],
}

test('a pipeline with traffic is drawn above an idle pipeline, and their topics share a column', () => {
  const { centers } = layOutFlow(structure, 1_000)
  assert.ok(centers.get('orders')!.y < centers.get('archive')!.y)
  assert.equal(centers.get('orders')!.x, centers.get('archive')!.x)
})

test('nodes grow to fit long names, but the diagram stays within the window', () => {
  assert.ok(layOutFlow(structure, 1_600).nodeWidth > 300)
  for (const available of [600, 1_001, 1_600]) assert.ok(layOutFlow(structure, available).width <= available)
})
