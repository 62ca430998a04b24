import assert from 'node:assert/strict'
import { existsSync, statSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { encodeStored, offsetCommitKey, offsetCommitValue } from '@vivarium/kafka-protocol'
import { commitPrinter } from '../../src/commands/apache/kafka-console-consumer/commit-printer.ts'
import { deserializerNamed } from '../../src/commands/apache/kafka-console-consumer/record-printer.ts'
import { printed } from '../printed.ts'
import { runCommand } from '../run-command.ts'
import { workplace } from '../workplace.ts'

test('floating-point numbers are printed as in Java', () => {
  const print = (name: string, hex: string) =>
    deserializerNamed(`${name}Deserializer`)(Buffer.from(hex, 'hex'))
  assert.equal(print('Double', '4020000000000000'), '8.0')
  assert.equal(print('Double', '416312d000000000'), '1.0E7')
  assert.equal(print('Float', '41033333'), '8.2')
})

test('the formatter of offsets prints commits and their deletions, and skips groups', () => {
  const key = encodeStored(offsetCommitKey, 1, { group: 'g', topic: 't', partition: 2 })
  const value = encodeStored(offsetCommitValue, 3, { offset: 7, metadata: '', commitTimestamp: 9 })
  const print = (key: Buffer, value: Buffer | null) => String(printed(commitPrinter, { key, value }))
  assert.equal(
    print(key, value),
    '[g,t,2]::OffsetAndMetadata(offset=7, leaderEpoch=Optional.empty, metadata=, commitTimestamp=9, expireTimestamp=None)\n',
  )
  assert.equal(print(key, null), '[g,t,2]::NULL\n')
  assert.equal(print(Buffer.from('0002000167', 'hex'), value), '')
  assert.throws(() => print(key, value.subarray(0, 5)), /offset 0 of t-0 is not a commit/)
})

test('zkServer-initialize creates the directories and myid, and deletes data only with --force', async t => {
  const { at, read } = workplace(t, {})
  writeFileSync(at('zoo.cfg'), `dataDir=${at('data')}\ndataLogDir=${at('log')}\n`.replaceAll('\\', '/'))
  const initialize = (...words: string[]) =>
    runCommand('zkServer-initialize', [`--configfile=${at('zoo.cfg')}`, ...words])
  assert.equal((await initialize('--myid=3')).stdout, 'Using myid of 3\n')
  if (process.platform !== 'win32')
    assert.equal(statSync(at('log/version-2')).mode & 0o7, 0, 'closed to others')
  writeFileSync(at('log/version-2/log.1'), '')
  assert.match((await initialize('--myid=4')).stderr, /data directory already exists/)
  await initialize('--force', '--dry-run')
  assert.deepEqual([read('data/myid'), existsSync(at('log/version-2/log.1'))], ['3\n', true])
  assert.equal((await initialize('--force', '--myid=4')).exitCode, 0)
  assert.deepEqual([read('data/myid'), existsSync(at('log/version-2/log.1'))], ['4\n', false])
})
