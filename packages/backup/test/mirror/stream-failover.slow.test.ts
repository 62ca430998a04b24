import assert from 'node:assert/strict'
import { app, text, topic } from '@vivarium/streams'
import { Instance } from '../../../streams/src/runtime/instance.ts'
import { StateInMemory } from '../../../streams/src/runtime/state-folders.ts'
import { promoteWithoutSource } from '../../src/internal.ts'
import { at, mirror, story, untilEqual } from './stories.ts'
import type { SimulatedSite, TwoSites } from './two-sites.ts'

/** Runs an application that counts orders, until it has processed `count` of them. */
async function countOrders(sites: TwoSites, { brokers }: SimulatedSite, host: string, count: number) {
  let processed = 0
  const shop = app('shop')
  shop
    .stream(topic('orders', { value: text }))
    .peek(() => processed++)
    .groupByKey()
    .count('counts')
  const { clock, network, random } = sites.world.machine(host).start()
  const bootstrapServers = brokers.map(broker => `${broker.host}:9092`)
  const options = { bootstrapServers, clock, network, random, guarantee: 'at-least-once' } as const
  const instance = new Instance(shop.topology, options, new StateInMemory())
  await instance.start()
  await sites.until('the orders are counted', () => processed >= count)
  await instance.close()
  assert.equal(processed, count)
}

story(
  'a stream application starts after a failover, although its offsets lag behind its topics',
  async sites => {
    const { source, target } = sites
    await countOrders(sites, source, '10.0.7.1', 10)
    await mirror(sites)
    for (const name of ['counts', 'processed-offsets']) await untilEqual(sites, `shop-${name}-changelog`)
    await promoteWithoutSource(target.cluster, [])
    // A mirror copies offsets less often than records.
    await target.admin.alterConsumerGroupOffsets('shop', at(8))
    await countOrders(sites, target, '10.0.7.2', 2)
  },
)
