import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import {
  acquireLease,
  acquireLock,
  acquireReadLock,
  acquireWriteLock,
  addToCounter,
  addToQueue,
  candidatesOf,
  leadershipOf,
  ServiceDirectory,
  takeFromQueue,
} from '@vivarium/zookeeper-client/recipes'
import { shortLived } from '../../packages/test-support/src/java.ts'
import { Processes } from '../../packages/test-support/src/quorum-processes.ts'
import { classpath, without } from './peers.ts'
import { pathOf } from './programs.ts'

/** A Java program that takes commands such as `lead` or `register`, and executes them with Curator's recipes. */
class Partner implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'interop-partner-'))
  readonly #program
  readonly #lines: AsyncIterator<string>
  #errors = ''

  constructor(connect: string) {
    const jars = classpath('curator')
    execFileSync('javac', ['-nowarn', '-cp', jars, '-d', this.#folder, pathOf('curator/Partner.java')], {
      stdio: 'pipe',
    })
    this.#program = spawn('java', [
      ...shortLived,
      '-Xmx128m',
      '-cp',
      `${this.#folder}:${jars}`,
      'Partner',
      connect,
    ])
    this.#program.stderr.on('data', text => {
      this.#errors += text
    })
    this.#lines = createInterface(this.#program.stdout)[Symbol.asyncIterator]()
  }

  async ask(command: string): Promise<string> {
    this.#program.stdin.write(`${command}\n`)
    return this.answer()
  }

  async answer(): Promise<string> {
    const { value, done } = await this.#lines.next()
    assert.ok(!done, this.#errors)
    return value
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#program.exitCode === null) {
      this.#program.kill('SIGKILL')
      await once(this.#program, 'exit')
    }
    rmSync(this.#folder, { recursive: true })
  }
}

test('a Java and a TypeScript program share locks, elections and services, even while the leader of the ensemble is killed', {
  skip: without('curator'),
}, async () => {
  await using ensemble = await Processes.start(3)
  await using partner = new Partner(ensemble.connect)
  await using zk = await ZooKeeper.connect(ensemble.connect, { sessionTimeoutMs: 8_000 })
  assert.equal(await partner.answer(), 'ready')

  // Both programs read a number and write it back plus one. Without the lock, some increments would be lost.
  await zk.create('/count', '0')
  const times = 100
  const theirs = partner.ask(`count ${times}`)
  for (let i = 0; i < times; i++) {
    if (i === times / 2) await ensemble.kill(await ensemble.serving())
    await using _ = await acquireLock(zk, '/locks/shared')
    const value = Number((await withRetries(zk, () => zk.getData('/count'))).data)
    await withRetries(zk, () => zk.setData('/count', String(value + 1)))
  }
  assert.equal(await theirs, 'counted')
  assert.equal(String((await zk.getData('/count')).data), String(2 * times))

  const candidacy = leadershipOf(zk, '/elections/shared', 'typescript')
  await candidacy.next()
  assert.equal(await partner.ask('stand'), 'candidate')
  while ((await candidatesOf(zk, '/elections/shared')).length < 2);
  assert.deepEqual(await candidatesOf(zk, '/elections/shared'), ['typescript', 'java'])
  assert.equal(await partner.ask('leader'), 'typescript')
  await candidacy.return()
  assert.equal(await partner.ask('lead'), 'true')
  const successor = leadershipOf(zk, '/elections/shared', 'typescript').next()
  assert.equal(await partner.ask('resign'), 'resigned')
  await successor

  const services = new ServiceDirectory(zk, '/services')
  const own = { name: 'billing', id: 'typescript', address: '10.0.0.2', port: 2, payload: { version: 2 } }
  await using _ = await services.register(own)
  await partner.ask('register')
  assert.equal(await partner.ask('find'), 'java=10.0.0.1:1{version=1} typescript=10.0.0.2:2{version=2}')
  for await (const instances of services.follow('billing'))
    if (instances.length === 2) {
      const java = { name: 'billing', id: 'java', address: '10.0.0.1', port: 1, payload: { version: 1 } }
      assert.deepEqual(
        instances.toSorted((a, b) => a.port - b.port),
        [java, own],
      )
      break
    }

  assert.equal(await partner.ask('add 40'), '40')
  assert.equal(await addToCounter(zk, '/counters/shared', 2n), 42n)
  await partner.ask('offer hello')
  for await (const item of takeFromQueue(zk, '/queues/shared')) {
    assert.equal(String(item), 'hello')
    break
  }
  await addToQueue(zk, '/queues/shared', 'bye')
  assert.equal(await partner.ask('take'), 'bye')

  const reading = await acquireReadLock(zk, '/locks/catalogue')
  assert.equal(await partner.ask('read-lock 10000'), 'true')
  await reading.release()
  const writing = await acquireWriteLock(zk, '/locks/catalogue')
  assert.equal(await partner.ask('read-lock 300'), 'false')
  await writing.release()

  const leases = [await acquireLease(zk, '/leases/shared', 2), await acquireLease(zk, '/leases/shared', 2)]
  assert.equal(await partner.ask('lease 300'), 'false')
  await leases[0]!.release()
  assert.equal(await partner.ask('lease 10000'), 'true')
})

/** Retries an operation that is safe to repeat, because no other client holds the lock. */
async function withRetries<T>(zk: ZooKeeper, attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (!/CONNECTIONLOSS/.test(String(error))) throw error
      await zk.connected()
    }
  }
}
