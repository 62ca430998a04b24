import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { S3Store } from '../src/index.ts'
import { contentOf } from '../src/remote/object-store.ts'

// `tools/interop/remote-stores.test.ts` runs the whole contract against a real service. These cases need none.

async function storeServedBy(
  t: TestContext,
  listener: RequestListener,
  timeoutMs = 60_000,
): Promise<S3Store> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close().closeAllConnections())
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const accessKey = { id: 'key', secret: 'secret' }
  return S3Store.open({
    bucket: 'records',
    region: 'us-east-1',
    endpoint,
    usesPathStyle: true,
    storageClass: null,
    accessKey,
    timeoutMs,
  })
}

test('an upload whose segment is closed in the meantime rejects, and its request is aborted', async t => {
  const [received, aborted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const store = await storeServedBy(t, request =>
    request.on('data', () => received.resolve()).on('error', () => aborted.resolve()),
  )
  const pieces = async function* () {
    yield Buffer.alloc(100_000)
    await received.promise
    throw new Error('the copy of a segment was aborted')
  }
  const content = { sizeBytes: 200_000, md5: async () => Buffer.alloc(16), pieces }
  await assert.rejects(store.put('object', content), /s3:\/\/records: the copy of a segment was aborted/)
  await aborted.promise
})

test('an upload carries the checksum of its content', async t => {
  let checksum: unknown
  const store = await storeServedBy(t, (request, response) => {
    checksum = request.headers['content-md5']
    request.resume().on('end', () => response.end())
  })
  await store.put('object', contentOf(Buffer.from('two '), Buffer.from('pieces')))
  assert.equal(checksum, createHash('md5').update('two pieces').digest('base64'))
})

test('a download that stops in the middle times out', async t => {
  const store = await storeServedBy(
    t,
    (_, response) => response.writeHead(206, { 'content-length': 10 }).write('half'),
    200,
  )
  await assert.rejects(store.get('object', 0, 10), /timed out after 200 ms without progress/)
})
