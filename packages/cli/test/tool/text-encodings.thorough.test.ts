// Runs the commands with a real file or pipe as their standard input.
import assert from 'node:assert/strict'
import { createReadStream, openSync } from 'node:fs'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { readAll } from '../../../test-support/src/simulation/backup-stage.ts'
import { findCommand } from '../../src/commands/index.ts'

const gbk = Buffer.from('b1b1bea9', 'hex')
const input = Buffer.concat([Buffer.from('city\n'), gbk, Buffer.from('\n')])
let servers: TestCluster
before(async () => {
  servers = await startCluster()
})
after(() => servers.stop())

async function run(name: string, argv: string[], bytes: Buffer, from: 'file' | 'pipe', isShortName = true) {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'vivarium-input-'))
  const file = join(folder.path, 'input')
  await writeFile(file, bytes)
  const stdin = from === 'file' ? createReadStream(file, { fd: openSync(file, 'r') }) : Readable.from([bytes])
  const [stdout, stderr] = [new PassThrough().resume(), new PassThrough()]
  const command = await findCommand(name)!.load()
  const exitCode = await command.run(argv, { stdin, stdout, stderr, isTty: false, isShortName })
  stdin.destroy()
  return { exitCode, stderr: await text(stderr.end()) }
}

async function produce(topic: string, from: 'file' | 'pipe', flags: string[] = [], isShortName = true) {
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await new Admin(cluster).createTopics([{ name: topic, partitions: 1 }])
  const argv = ['--topic', topic, '--bootstrap-server', servers.bootstrapServers.join(), ...flags]
  const result = await run('kafka-console-producer', argv, input, from, isShortName)
  return { ...result, values: (await readAll(cluster, topic)).map(({ value }) => String(value)) }
}

test('a file in an unknown encoding is refused before anything is written', async () => {
  for (const flags of [[], ['--raw']]) {
    const { exitCode, stderr, values } = await produce(`file${flags}`, 'file', flags)
    assert.deepEqual([exitCode, values], [1, []])
    assert.match(stderr, /Line 2 .*--encoding utf-8.*--encoding gbk.*No record was written/s)
  }
})

test('a pipe is written up to the line in an unknown encoding', async () => {
  const { exitCode, stderr, values } = await produce('pipe', 'pipe')
  assert.deepEqual([exitCode, values], [1, ['city']])
  assert.match(stderr, /Line 2 .*Records written so far: 1/s)
})

test('a line that is too large fails alone, and the error counts the records that were written', async () => {
  await servers.createTopic('large')
  const lines = Array.from({ length: 20_000 }, (_, index) =>
    index === 15_000 ? 'x'.repeat(2_000_000) : `${index}`,
  )
  const argv = ['large', '--bootstrap-server', servers.bootstrapServers.join()]
  const { exitCode, stderr } = await run('produce', argv, Buffer.from(lines.join('\n')), 'file')
  assert.equal(exitCode, 1)
  assert.match(stderr, /\(line 15001\).*MESSAGE_TOO_LARGE.*Records written so far: 19999\./s)
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  const values = (await readAll(cluster, 'large')).map(({ value }) => String(value))
  assert.deepEqual(values, lines.toSpliced(15_000, 1))
})

test('--encoding converts the input, and Apache’s name refuses nothing', async () => {
  assert.deepEqual((await produce('stated', 'file', ['--encoding', 'gbk'])).values, ['city', '北京'])
  assert.equal((await produce('apache', 'file', [], false)).exitCode, 0)
})

test('vivarium zk runs no line of a file in an unknown encoding', async () => {
  const zk = (bytes: Buffer) => run('zk', ['-server', servers.zookeeperConnect], bytes, 'file')
  const create = Buffer.from('create /city ')
  assert.match((await zk(Buffer.concat([create, gbk]))).stderr, /Line 1 .*iconv/)
  assert.equal((await zk(Buffer.concat([create, Buffer.from('北京')]))).exitCode, 0)
})
