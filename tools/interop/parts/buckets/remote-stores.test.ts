import { after, describe } from 'node:test'
import { storeContract } from '../../../../packages/test-support/src/store-contract.ts'
import { without } from '../../peers.ts'
import { openBucket, startSeaweed } from './bucket.ts'
import { FaultyProxy } from './faulty-proxy.ts'

describe('the contract of remote stores', { skip: without('seaweedfs') }, () => {
  const parts = new AsyncDisposableStack()
  after(() => parts.disposeAsync())
  const start = async () => {
    const endpoint = await startSeaweed(parts)
    const proxy = parts.use(await FaultyProxy.before(endpoint))
    const stores = { direct: await openBucket(endpoint), faulty: await openBucket(proxy.address) }
    return { proxy, ...stores, impatient: await openBucket(proxy.address, 1_000) }
  }
  let started: ReturnType<typeof start> | undefined
  storeContract('S3', async () => {
    started ??= start()
    const { proxy, direct, faulty, impatient } = await started
    return {
      store: direct,
      withFault: (fault, step) => ({
        store: fault === 'hanging' ? impatient : faulty,
        wasReached: proxy.inject(fault, step),
      }),
    }
  })
})
