/**
 * Checks that a protected deployment gives a client without credentials nothing but health and figures.
 *
 * A scenario runs `portsProgram` with Node beside the servers that it has started. The program asks the kernel which
 * ports are really open, and tries each of Vivarium's protocols on each, with and without TLS. `assertClosed` judges its
 * output. A port that the scenario does not know fails it, so a new port needs a decision.
 */
import assert from 'node:assert/strict'
import type { Socket } from 'node:net'

interface Target {
  /** The address at which to try ports that listen on all addresses. */
  host: string
  /** Only the ports of these processes count. Without them, the machine or container must be the scenario's own. */
  pids?: readonly number[]
}

/** Returns a program for `node --eval`, which prints what each port gives away. It needs Linux. */
export function portsProgram(target: Target): string {
  return `(${tryPorts})(${JSON.stringify(target)})`
}

/** Asserts that exactly the `closed` and the `open` ports listen, and that only the `open` ones give anything away. */
export function assertClosed(output: string, closed: readonly number[], open: readonly number[] = []): void {
  const found: Record<string, string[]> = JSON.parse(output)
  const sorted = (ports: readonly number[]) => ports.toSorted((a, b) => a - b)
  assert.deepEqual(sorted(Object.keys(found).map(Number)), sorted([...closed, ...open]), output)
  const leaking = Object.entries(found).flatMap(([port, leaks]) => (leaks.length > 0 ? Number(port) : []))
  assert.deepEqual(sorted(leaking), sorted(open), output)
}

/** Runs in another process, so it must not refer to anything outside this function. */
async function tryPorts({ host, pids }: Target): Promise<void> {
  const fs = process.getBuiltinModule('node:fs')
  const sockets = pids?.flatMap(pid =>
    // A descriptor may be closed before its link is read.
    fs
      .readdirSync(`/proc/${pid}/fd`)
      .map(name => fs.statSync(`/proc/${pid}/fd/${name}`, { throwIfNoEntry: false })?.ino),
  )
  const listening = new Map<number, string>()
  for (const table of ['/proc/net/tcp', '/proc/net/tcp6'].filter(path => fs.existsSync(path)))
    for (const line of fs.readFileSync(table, 'utf8').trim().split('\n')) {
      const [, local = '', , state, , , , , , inode] = line.trim().split(/\s+/)
      if (state !== '0A' || sockets?.includes(Number(inode)) === false) continue
      const [address = '', port = ''] = local.split(':')
      listening.set(Number.parseInt(port, 16), address.endsWith('0100007F') ? '127.0.0.1' : host)
    }

  const framed = (...parts: string[]) =>
    Buffer.from(parts.map(hex => (hex.length / 2).toString(16).padStart(8, '0') + hex).join(''), 'hex')
  const http = (line: string) => ({
    request: `${line} HTTP/1.0\r\nHost: localhost\r\nAuthorization: digest made:up\r\nContent-Length: 0\r\n\r\n`,
    leak: /^HTTP\/1\.\d 2/,
  })
  const commands = ['snapshot', 'dump', 'watches_by_path', 'connections', 'configuration']
  const pages = [
    '/subjects',
    '/status',
    '/api/topics',
    '/api/live',
    ...commands.map(name => `/commands/${name}`),
  ]
  const logRequest = (log: string) => {
    const json = Buffer.from(JSON.stringify({ id: 1, value: { log, ask: 'list' } }))
    const lengths = Buffer.alloc(8)
    lengths.writeInt32BE(json.length)
    return { request: Buffer.concat([lengths, json]), leak: /"id":1,"value"/ }
  }
  const attempts: Record<string, { request: string | Buffer; leak: RegExp }> = {
    ...Object.fromEntries(
      [...pages.map(path => `GET ${path}`), 'POST /journal'].map(line => [line, http(line)]),
    ),
    // A new session, and getChildren of the root.
    znodes: {
      request: framed(
        `${'00'.repeat(12)}00002710${'00'.repeat(8)}00000010${'00'.repeat(17)}`,
        '0000000100000008000000012f00',
      ),
      leak: /\0\0\0\tzookeeper/,
    },
    sessions: { request: 'dump', leak: /Ephemerals/ },
    // Metadata for all topics, with the correlation id `open`.
    topics: { request: framed('000300016f70656effffffffffff'), leak: /^.{4}open/s },
    'the log of a ZooKeeper server': logRequest('zookeeper'),
    'the log of a broker': logRequest('broker'),
  }

  // Without a monitoring secret, logs are served with a key that everybody knows.
  const derive = (purpose: string) =>
    process
      .getBuiltinModule('node:crypto')
      .createHmac('sha256', 'a cluster without credentials')
      .update(purpose)
      .digest()
  const withPublicKey = {
    maxVersion: 'TLSv1.2',
    ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
    pskCallback: () => ({ psk: derive('key'), identity: derive('identity').toString('hex', 0, 8) }),
  } as const
  const replyTo = (request: string | Buffer, address: { host: string; port: number }, tls: object | null) =>
    new Promise<string>(resolve => {
      const socket: Socket = tls
        ? process.getBuiltinModule('node:tls').connect({ ...address, ...tls, rejectUnauthorized: false })
        : process.getBuiltinModule('node:net').connect(address)
      let reply = ''
      const deadline = setTimeout(() => socket.destroy(), 5_000)
      socket.on('data', chunk => {
        reply += chunk.toString('latin1')
      })
      // A reset is one way to refuse a client.
      socket.on('error', () => {})
      socket.on('close', () => {
        clearTimeout(deadline)
        resolve(reply)
      })
      socket.write(request)
    })
  const found: Record<number, string[]> = {}
  await Promise.all(
    [...listening].map(async ([port, host]) => {
      const tries = [null, {}, withPublicKey].flatMap(tls =>
        Object.entries(attempts).map(async ([name, { request, leak }]) =>
          leak.test(await replyTo(request, { host, port }, tls)) ? [name] : [],
        ),
      )
      found[port] = (await Promise.all(tries)).flat()
    }),
  )
  console.log(JSON.stringify(found))
}
