import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { closeSync, existsSync, openSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { parseProperties } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { remoteStorageIn } from '../../test-support/src/remote-storage.ts'
import { openStore } from '../src/settings/open-store.ts'
import { checkSettings } from '../src/settings.ts'

function settingsWith(lines: readonly string[]) {
  const text = ['broker.id=1', 'zookeeper.connect=127.0.0.1:2181', ...lines].join('\n')
  return checkSettings('server.properties', parseProperties(Buffer.from(text), 'server.properties'))
}

async function folderFor(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'shared-'))
  t.after(() => rm(folder, { recursive: true }))
  return folder
}

test('a broker that is asked to encrypt remote segments does not start', () => {
  const tiered = remoteStorageIn('/segments')
  for (const line of [
    'rsm.config.encryption.enabled=true',
    'rsm.config.storage.s3.sse.kms.key.id=1',
    'rsm.config.storage.s3.server.side.encryption=AES256',
  ])
    assert.throws(() => settingsWith([...tiered, line]), /asks for encryption/, line)
  assert.deepEqual(settingsWith([...tiered, 'rsm.config.encryption.enabled=false']).warnings, [])
})

test('a shared directory that is missing is not created, and does not count as empty', async t => {
  const root = join(await folderFor(t), 'mount', 'segments')
  const store = await openStore(
    nodeDisk,
    settingsWith([...remoteStorageIn(root), 'rsm.config.key.prefix=kafka/']).remoteStore!,
  )
  const content = { sizeBytes: 0, pieces: async function* () {} }
  for (const operation of [
    () => store.put('a/b', content),
    () => store.get('a/b', 0, 1),
    () => store.remove(['a/b']),
    () => store.list('a/'),
  ])
    await assert.rejects(operation, /segments does not exist\. Fix: mount/)
  assert.equal(existsSync(root), false)
})

test('a shared directory that hangs does not hold up other files', async t => {
  const root = await folderFor(t)
  // Opening a FIFO blocks until it has a writer.
  execFileSync('mkfifo', [join(root, 'object')])
  const store = await openStore(nodeDisk, settingsWith(remoteStorageIn(root)).remoteStore!)
  const reads = Promise.allSettled(Array.from({ length: 10 }, () => store.get('object', 0, 1)))
  await nodeDisk.replaceFile(join(root, 'log'), 'written')
  assert.equal(String(await nodeDisk.readFile(join(root, 'log'))), 'written')
  const writer = openSync(join(root, 'object'), 'r+')
  await reads
  closeSync(writer)
})
