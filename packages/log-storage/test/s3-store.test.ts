import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { S3Store } from '../src/index.ts'
import { contentOf, PermanentStoreError } from '../src/remote/object-store.ts'
import { isolateSdk } from './mock-bucket.ts'

// `tools/interop/parts/buckets/remote-stores.test.ts` runs the whole contract against a real service. These cases need
// none.

isolateSdk()

async function serve(t: TestContext, listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

async function storeServedBy(
  t: TestContext,
  listener: RequestListener,
  timeoutMs = 60_000,
): Promise<S3Store> {
  const endpoint = `http://127.0.0.1:${await serve(t, listener)}`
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
    request.resume().on('end', () => response.setHeader('etag', '"1"').end())
  })
  await store.put('object', contentOf(Buffer.from('two '), Buffer.from('pieces')))
  assert.equal(checksum, createHash('md5').update('two pieces').digest('base64'))
})

test('a web page with status 200 counts neither as an upload, nor as an object, nor as an empty bucket', async t => {
  const store = await storeServedBy(t, (request, response) =>
    request.resume().on('end', () => response.setHeader('content-type', 'text/html').end('<p>Sign in</p>')),
  )
  const message = /does not come from an S3 service. Fix: check the endpoint/
  await assert.rejects(store.put('object', contentOf(Buffer.from('content'))), message)
  await assert.rejects(store.get('object', 0, 100), message)
  await assert.rejects(store.list(''), message)
})

test('a refusal names a fix, and throttling or the error page of a load balancer may be retried', async t => {
  const page = '<html><body><hr></body></html>'
  const xml = (code: string) => `<Error><Code>${code}</Code><Message>refused</Message></Error>`
  const cases = [
    { status: 403, body: xml('AccessDenied'), isPermanent: true, message: /Fix: let the credentials/ },
    { status: 413, body: page, isPermanent: true, message: /Fix: raise the limit/ },
    { status: 400, body: xml('KMS.ThrottlingException'), isPermanent: false, message: /Throttling/ },
    { status: 502, body: page, isPermanent: false, message: /502 with a body that is not in the format/ },
  ]
  for (const { status, body, isPermanent, message } of cases) {
    const store = await storeServedBy(t, (request, response) =>
      request.resume().on('end', () => response.writeHead(status).end(body)),
    )
    await assert.rejects(store.put('object', contentOf(Buffer.from('content'))), (error: Error) => {
      assert.match(error.message, message)
      return error instanceof PermanentStoreError === isPermanent
    })
  }
})

test('more than 50 requests at once do not time out while they wait for a socket', async t => {
  const names = Array.from({ length: 60 }, (_, index) => `object-${index}`)
  const allArrived = Promise.withResolvers<void>()
  let requests = 0
  const store = await storeServedBy(t, async (_, response) => {
    if (++requests === names.length) allArrived.resolve()
    await allArrived.promise
    response.writeHead(204).end()
  })
  await store.remove(names)
})

test('a download that stops in the middle times out', async t => {
  const store = await storeServedBy(
    t,
    (_, response) => response.writeHead(206, { 'content-length': 10 }).write('half'),
    200,
  )
  await assert.rejects(store.get('object', 0, 10), /timed out after 200 ms without progress/)
})

test('a download whose connection breaks in the body is retried, but not indefinitely', async t => {
  let failures = 2
  const store = await storeServedBy(t, (_, response) => {
    response.writeHead(206, { 'content-length': 10 })
    if (failures-- > 0) response.write('01234', () => response.socket!.end())
    else response.end('0123456789')
  })
  assert.equal(String(await store.get('object', 0, 10)), '0123456789')
  failures = Number.POSITIVE_INFINITY
  await assert.rejects(store.get('object', 0, 10), /the download of object broke off/)
})

test('a truncated listing is refused if its continuation token is missing, empty or repeated', async t => {
  for (const token of [null, '', 'same']) {
    const next = token === null ? '' : `<NextContinuationToken>${token}</NextContinuationToken>`
    const page = `<ListBucketResult><IsTruncated>true</IsTruncated>${next}<Contents><Key>a</Key></Contents></ListBucketResult>`
    const store = await storeServedBy(t, (_, response) => response.end(page))
    await assert.rejects(store.list(''), /is truncated, but has no new continuation token/)
  }
})

test('AWS_ENDPOINT_URL_S3 selects path-style access, and the region comes from the profile', async t => {
  const port = await serve(t, ({ url, headers }, response) => response.end(`${url} ${headers.authorization}`))
  await using folder = await mkdtempDisposable(join(tmpdir(), 'aws-'))
  t.after(() => {
    delete process.env.AWS_ENDPOINT_URL_S3
    process.env.AWS_CONFIG_FILE = devNull
  })
  // The endpoint needs a host name, because the SDK always uses path style with an IP address.
  process.env.AWS_ENDPOINT_URL_S3 = `http://localhost:${port}`
  const request = async () =>
    String(await (await S3Store.openConfigured('records', null)).get('object', 0, 1_000))
  assert.match(await request(), /^\/records\/object.*\/us-east-1\/s3\//)
  process.env.AWS_CONFIG_FILE = join(folder.path, 'config')
  await writeFile(process.env.AWS_CONFIG_FILE, '[default]\nregion = eu-north-1\n')
  assert.match(await request(), /^\/records\/object.*\/eu-north-1\/s3\//)
})
