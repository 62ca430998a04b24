import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Network } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork } from '@vivarium/platform/node'
import { startServer, temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { readSettings } from '../src/index.ts'
import { listenWithRetries } from '../src/listen-with-retries.ts'
import { misleadingName } from '../src/quorum/election/own-name.ts'

const failing = (code: string) => Object.assign(new Error(code), { code })
/** Backoff takes no time. */
const clock = { ...nodeClock, after: (_: number, task: () => void) => nodeClock.after(0, task) }

test('a server whose own host name does not resolve yet waits for it, and logs that', async () => {
  let attempts = 0
  const network: Network = {
    ...nodeNetwork,
    listen: (address, ...rest) =>
      ++attempts < 4
        ? Promise.reject(failing('ENOTFOUND'))
        : nodeNetwork.listen({ ...address, host: '127.0.0.1' }, ...rest),
  }
  const config = { clientPortAddress: 'zookeeper-0.zookeeper' }
  await using server = await startServer({ config, world: { network, clock } })
  assert.equal(attempts, 4)
  const said = server.lines.filter(line => line.includes('zookeeper-0.zookeeper does not resolve yet'))
  assert.equal(said.length, 1)
})

test('electionPortBindRetry limits how often a server tries to listen', async () => {
  const attemptsOf = async (maxAttempts: number, isOver = () => false) => {
    let count = 0
    const listen = () => (++count === 10 ? Promise.resolve('open') : Promise.reject(failing('EADDRINUSE')))
    const log = { warn: () => {} } as never
    const options = { key: 'server.1', host: 'one', maxAttempts, isOver }
    const result = await listenWithRetries(listen, { clock, log }, options).catch(({ code }) => code)
    return [result, count]
  }
  assert.deepEqual(await attemptsOf(3), ['EADDRINUSE', 3])
  assert.deepEqual(await attemptsOf(0), ['open', 10])
  assert.deepEqual(await attemptsOf(0, () => true), ['EADDRINUSE', 1])
})

test('if a server’s own host name resolves to loopback, the log names it as the cause', () => {
  const problem = (host: string, ip: string, ...others: string[]) =>
    misleadingName(
      'server.1',
      [{ address: { host, port: 3888 }, ip }],
      others.map(other => ({ host: other, port: 3888 })),
    )
  assert.equal(
    problem('host1', '127.0.1.1', 'host2', 'host3'),
    'server.1: host1 resolves to 127.0.1.1 on this machine, so no other server can reach this one at host1:3888. Fix: set quorumListenOnAllIPs=true, or correct /etc/hosts',
  )
  assert.equal(problem('host1', '10.0.0.1', 'host2'), null)
  assert.equal(problem('host1', '127.0.1.1', 'host1', 'localhost'), null)
  assert.equal(problem('127.0.0.1', '127.0.0.1', '127.0.0.1'), null)
})

test('0.0.0.0 in a server line is refused if servers send each other their lines', async () => {
  await using folder = await temporaryFolder()
  await mkdir(join(folder.path, 'data'))
  await writeFile(join(folder.path, 'data', 'myid'), '1')
  const file = join(folder.path, 'zoo.cfg')
  const lines = (isDynamic: boolean) => [
    `dataDir=${join(folder.path, 'data')}`,
    'initLimit=10',
    'syncLimit=5',
    `reconfigEnabled=${isDynamic}`,
    'server.1=0.0.0.0:2888:3888;2181',
    'server.2=zoo2:2888:3888;2181',
  ]
  await writeFile(file, lines(false).join('\n'))
  await readSettings(nodeDisk, file)
  await writeFile(file, lines(true).join('\n'))
  await assert.rejects(
    readSettings(nodeDisk, file),
    /server\.1=0\.0\.0\.0 is not an address that the other servers can reach.*Fix: use the host name by which they reach it/,
  )
})
