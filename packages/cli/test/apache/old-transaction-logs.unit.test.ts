import assert from 'node:assert/strict'
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { createSessionTxn, createTxnV0, encode, opCode, txnHeader } from '@vivarium/zookeeper-protocol'
import { adler32 } from '@vivarium/zookeeper-server/files'
import { runCommand } from '../run-command.ts'

/** A transaction as stored in a log file. */
function logged(zxid: number, type: number, body: Uint8Array): Buffer {
  const header = { clientId: 0x1234560000n, cxid: zxid, zxid: BigInt(zxid), time: 1_700_000_000_000n, type }
  const entry = Buffer.concat([encode(txnHeader, header), body])
  const head = Buffer.alloc(12)
  head.writeBigInt64BE(BigInt(adler32(entry)))
  head.writeInt32BE(entry.length, 8)
  return Buffer.concat([head, entry, Buffer.from('B')])
}

const head = Buffer.alloc(16)
head.write('ZKLG')
head.writeInt32BE(2, 4)

test('repaired and chopped copies of a log are closed to other users', {
  skip: process.platform === 'win32',
}, async t => {
  const folder = await mkdtemp(join(tmpdir(), 'old-log-'))
  t.after(() => rm(folder, { recursive: true }))
  const file = join(folder, 'log.1')
  await writeFile(file, Buffer.concat([head, logged(1, opCode.closeSession, Buffer.alloc(0))]))
  await runCommand('zkTxnLogToolkit', ['-r', '-y', file])
  await runCommand('zkTxnLogToolkit', ['-c', '-z', '1', file])
  for (const copy of ['fixed', 'chopped1']) assert.equal((await stat(`${file}.${copy}`)).mode & 0o7, 0, copy)
})

test('logs of old servers are printed whole, although their records are shorter', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'old-log-'))
  t.after(() => rm(folder, { recursive: true }))
  const file = join(folder, 'log.1')
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]
  const create = { path: '/a', data: Buffer.from('hello'), acl, ephemeral: false }
  const log = [
    logged(1, opCode.createSession, encode(createSessionTxn, { timeOut: 10_000 })),
    logged(2, opCode.create, encode(createTxnV0, create)),
    logged(3, opCode.closeSession, Buffer.alloc(0)),
  ]
  await writeFile(file, Buffer.concat([head, ...log, Buffer.alloc(1000)]))
  const { exitCode, stdout } = await runCommand('zkTxnLogToolkit', [file])
  assert.equal(exitCode, 0)
  assert.deepEqual(
    stdout.split('\n').map(line => line.replace(/^.* zxid /, '')),
    [
      'ZooKeeper Transactional Log File with dbid 0 txnlog format version 2',
      '0x1 createSession 10000',
      "0x2 create /a,hello,[31,s{'world,'anyone}",
      '],false,-1',
      '0x3 closeSession ',
      'EOF reached after 3 txns.',
      '',
    ],
  )
})
