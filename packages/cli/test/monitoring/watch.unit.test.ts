import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { coverageOf } from '../../src/commands/watch/coverage.ts'
import { membersIn } from '../../src/commands/watch/discover-ensemble.ts'
import { clusterNameOf, dataDirectoryFor } from '../../src/commands/watch/watch-settings.ts'

test('the client addresses of an ensemble are derived from its configuration', () => {
  const config = [
    'server.1=zk1:2888:3888:participant;0.0.0.0:2182',
    'server.2=zk2:2888:3888:participant',
    'server.3=[fd00::3]:2888:3888:observer;[::]:2183',
    'server.4=10.0.0.4:2888:3888|10.1.0.4:2888:3888:participant;clients4:2184',
    'server.5=zk5:2888:3888;2185',
    'version=0',
  ].join('\n')
  assert.deepEqual(
    membersIn(config, 2181).map(({ host, port }) => `${host} ${port}`),
    ['zk1 2182', 'zk2 2181', 'fd00::3 2183', 'clients4 2184', 'zk5 2185'],
  )
})

test('a wildcard or loopback address of a server is replaced by the address at which the server was reached', () => {
  const addresses = (lines: string[], source: Parameters<typeof membersIn>[2]) =>
    membersIn(lines.map((line, index) => `server.${index + 1}=${line}`).join('\n'), 2181, source)
      .map(({ host, port }) => `${host}:${port}`)
      .join(' ')
  const other = 'zoo2:2888:3888:participant;0.0.0.0:2181'
  const mapped = { host: 'docker', port: 12_181 }
  for (const own of ['0.0.0.0', '[::]', '[0:0:0:0:0:0:0:0]', 'localhost', '127.0.0.1'])
    assert.equal(
      addresses([`${own}:2888:3888:participant;0.0.0.0:2181`, other], mapped),
      'docker:12181 zoo2:2181',
    )
  assert.equal(addresses(['zoo1:2888:3888;127.0.0.1:2181', other], mapped), 'zoo1:2181 zoo2:2181')
  const oneMachine = ['localhost:2888:3888;2181', 'localhost:2889:3889;2182']
  assert.equal(addresses(oneMachine, { host: 'lab', port: 12_182, myid: 2 }), 'lab:2181 lab:12182')
  assert.equal(addresses(oneMachine, { host: '127.0.0.1', port: 2181 }), 'localhost:2181 localhost:2182')
})

test('a cluster and its directory are named after the first host, without protocol or chroot', t => {
  const root = mkdtempSync(join(tmpdir(), 'vivarium-watch-'))
  t.after(() => rmSync(root, { recursive: true }))
  for (const given of [
    'k1:9092',
    'PLAINTEXT://k1:9092',
    'sasl_ssl://k1:9092,sasl_ssl://k2:9092',
    ' k1:9092; k2:9092',
    'k1:9092/chroot',
  ])
    assert.deepEqual(
      [clusterNameOf(given), dataDirectoryFor(given, root)],
      ['k1', join(root, 'k1-9092')],
      given,
    )
  const earlier = join(root, 'PLAINTEXT-')
  mkdirSync(earlier)
  writeFileSync(join(earlier, 'watch.json'), JSON.stringify({ bootstrapServers: ['k1:9092'] }))
  assert.equal(dataDirectoryFor('PLAINTEXT://k1:9092', root), earlier)
  assert.equal(dataDirectoryFor('PLAINTEXT://other:9092', root), join(root, 'other-9092'))
})

test('the coverage report says how to add each part of the cluster that is not monitored', () => {
  const at = { host: 'h', port: 1 }
  const { gaps } = coverageOf({
    kafka: {
      brokers: [{ ...at, id: 0 }],
      unreachable: [],
      isKRaft: false,
      ensemble: null,
      topics: 2,
      denied: ['DescribeConfigs'],
    },
    ensemble: { servers: [{ ...at, name: 'server-1', error: null, refused: ['mntr', 'conf'] }], missing: 0 },
    hiddenEnsemble: null,
    has: { logs: true, metrics: true, canary: true, receiver: true },
  })
  assert.deepEqual(
    gaps.map(({ step }) => step),
    [
      'kafka-acls.sh --add --allow-principal User:NAME --operation DescribeConfigs --cluster',
      'add mntr,conf to 4lw.commands.whitelist in zoo.cfg',
    ],
  )
})
