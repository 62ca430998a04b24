import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { copyFile, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { opCode } from '@vivarium/zookeeper-protocol'
import { logPatterns } from '../../../../packages/monitor/src/rules/logs/log-patterns.ts'
import { entriesIn, recordedFile, recordedLines } from '../../../../packages/monitor/test/log-lines.ts'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { WireClient } from '../../../../packages/test-support/src/wire-client.ts'
import { until } from '../../brokers.ts'
import { classpath, without } from '../../peers.ts'
import { pathOf } from '../../programs.ts'

const skip = without('apache-3.9')
/** With UPDATE=1, the servers' messages become the fixture of the monitor's own tests. */
const recorded: Record<string, string> = { ...recordedLines }
after(() => {
  if (process.env.UPDATE === '1') writeFileSync(recordedFile, `${JSON.stringify(recorded, null, 2)}\n`)
})

/** Apache's servers, with access to their logs. */
class Provoked implements AsyncDisposable {
  readonly servers: Processes

  constructor(servers: Processes) {
    this.servers = servers
  }

  static async configure(count: number, config: Record<string, string | number> = {}): Promise<Provoked> {
    return new Provoked(await Processes.configure(count, { config: { initLimit: 40, ...config } }))
  }

  #logFile(id: number): string {
    return join(this.servers.folder, `zookeeper${id}.log`)
  }

  start(id: number, ...flags: string[]): void {
    this.servers.startApache(id, classpath('apache-3.9'), [
      `-Dlog4j.configuration=file:${pathOf('log4j-zookeeper.properties')}`,
      `-Dlog.file=${this.#logFile(id)}`,
      ...flags,
    ])
  }

  /** Waits until a server has logged a message that matches `pattern`. */
  async says(pattern: string, id: number): Promise<void> {
    let log = ''
    await until(
      async () => {
        log = await readFile(this.#logFile(id), 'utf8').catch(() => '')
        const entry = entriesIn(log).find(({ record }) => logPatterns[pattern]!.matches(record))
        if (entry !== undefined) recorded[pattern] = entry.text.split('\n').slice(0, 2).join('\n')
        return entry !== undefined
      },
      () => `no entry is taken for ${pattern}:\n${log.slice(-8_000)}`,
      15_000,
    )
  }

  dataFolder(id: number): string {
    return join(this.servers.folder, `data${id}`, 'version-2')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.servers[Symbol.asyncDispose]()
  }
}

const openOrNull = (port: number) => WireClient.connect(port).catch(() => null)

test('a server logs the expected messages about its clients and its disk', { skip }, async () => {
  await using provoked = await Provoked.configure(1, {
    maxClientCnxns: 8,
    enforceQuota: 'true',
    'fsync.warningthresholdms': -1,
    'jvm.pause.monitor': 'true',
    'jvm.pause.info-threshold.ms': 200,
    'jvm.pause.warn-threshold.ms': 300,
    'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    'fips-mode': 'false',
  })
  const { servers } = provoked
  const logins = join(servers.folder, 'logins.conf')
  await writeFile(
    logins,
    'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_anna="secret"; };',
  )
  provoked.start(1, `-Djava.security.auth.login.config=${logins}`)
  await until(
    async () => (await servers.mode(1)) !== null,
    () => servers.output(1),
  )
  const port = servers.port(1)
  await using client = await WireClient.connect(port)
  await client.create('/q', 'x')
  await provoked.says('FsyncSlow', 1)

  await client.create('/zookeeper/quota/q', '')
  await client.create('/zookeeper/quota/q/zookeeper_limits', 'count=1,bytes=-1')
  await client.create('/zookeeper/quota/q/zookeeper_stats', 'count=1,bytes=1')
  for (const path of ['/q/a', '/q/b']) await client.create(path, 'x')
  await provoked.says('QuotaExceeded', 1)

  const stranger = await WireClient.open(port)
  stranger.sendBytes(Buffer.from('GET / HTTP/1.1\r\nHost: zookeeper\r\n\r\n'))
  await stranger.closed()
  await provoked.says('ForeignBytes', 1)

  await WireClient.connect(port, { lastZxidSeen: 0x500000000n })
  await provoked.says('ClientAhead', 1)

  const guess = await WireClient.connect(port)
  const token = Buffer.from('....username="anna",response=00')
  token.writeInt32BE(token.length - 4)
  // The response to the first one is a challenge.
  for (let step = 0; step < 2; step++) await guess.call(opCode.sasl, token)
  await provoked.says('AuthenticationFailures', 1)
  guess.socket.destroy()

  const silent = await WireClient.connect(port, { timeoutMs: 1_000 })
  await provoked.says('SessionExpiryBurst', 1)
  silent.socket.destroy()

  const many: WireClient[] = []
  // The refusal can end a connection at any moment, even during connecting.
  for (let one = await openOrNull(port); one !== null && !one.isClosed; one = await openOrNull(port))
    many.push(one)
  await provoked.says('TooManyConnections', 1)
  for (const { socket } of many) socket.destroy()

  servers.signal(1, 'SIGSTOP')
  await new Promise(resolve => setTimeout(resolve, 1_500))
  servers.signal(1, 'SIGCONT')
  await provoked.says('ProcessPause', 1)
})

test('servers log the expected messages about each other and about their data', { skip }, async () => {
  await using provoked = await Provoked.configure(3)
  const { servers } = provoked
  for (const id of [2, 3]) provoked.start(id)
  await servers.serving([2, 3])
  await provoked.says('PeerLinkDown', 2)
  // The others have a leader and do not look for servers any more. So server 1 connects to them, not they to
  // it.
  provoked.start(1)
  await provoked.says('ElectionNoise', 1)
  const leader = await servers.serving([1, 2, 3])
  {
    await using client = await WireClient.connect(servers.port(leader))
    await client.create('/a', 'x')
  }
  for (const id of [1, 2, 3].filter(one => one !== leader)) await servers.kill(id)
  await provoked.says('QuorumLost', leader)
  await servers.kill(leader)

  // Server 3 writes transactions that no quorum has ever accepted.
  const config = join(servers.folder, 'zoo3.cfg')
  const member = await readFile(config, 'utf8')
  await writeFile(config, member.replaceAll(/^server\..*$/gm, ''))
  provoked.start(3)
  await until(
    async () => (await servers.mode(3)) === 'standalone',
    () => servers.output(3),
  )
  {
    await using client = await WireClient.connect(servers.port(3))
    for (const path of ['/lost', '/lost/2', '/lost/3', '/lost/4']) await client.create(path, 'x')
  }
  await servers.kill(3)
  await writeFile(config, member)
  for (const id of [1, 2]) provoked.start(id)
  await servers.serving([1, 2])
  provoked.start(3)
  await provoked.says('LogTruncated', 3)

  await servers.kill(1)
  for (const file of await readdir(provoked.dataFolder(1)))
    if (file.startsWith('snapshot')) await rm(join(provoked.dataFolder(1), file))
  provoked.start(1)
  await provoked.says('DataUnreadable', 1)
  await provoked.says('ErrorBurst', 1)
})

test('a server logs the expected message when its snapshot and its log do not match', { skip }, async () => {
  await using provoked = await Provoked.configure(1)
  await using other = await Provoked.configure(1)
  const write = async ({ servers }: Provoked, paths: readonly string[]) => {
    await until(
      async () => (await servers.mode(1)) !== null,
      () => servers.output(1),
    )
    await using client = await WireClient.connect(servers.port(1))
    for (const path of paths) await client.create(path, 'x')
  }
  provoked.start(1)
  other.start(1)
  await write(provoked, ['/a', '/b', '/c', '/d', '/e', '/f'])
  await write(other, ['/other'])
  await provoked.servers.kill(1)
  await other.servers.kill(1)
  // At startup, a server writes a snapshot of its log.
  other.start(1)
  await write(other, [])
  await other.servers.kill(1)
  const snapshot = (await readdir(other.dataFolder(1)))
    .filter(name => /^snapshot\.[1-9a-f]/.test(name))
    .at(-1)!
  for (const name of await readdir(provoked.dataFolder(1)))
    if (name.startsWith('snapshot')) await rm(join(provoked.dataFolder(1), name))
  await copyFile(join(other.dataFolder(1), snapshot), join(provoked.dataFolder(1), snapshot))
  provoked.start(1)
  await provoked.says('DigestMismatch', 1)
})

test('every pattern has appeared in a log', { skip }, () => {
  // Only Vivarium's servers write the message of CertificateRejected.
  const ofApache = Object.keys(logPatterns).filter(name => name !== 'CertificateRejected')
  assert.deepEqual(Object.keys(recorded).sort(), ofApache.sort())
})
