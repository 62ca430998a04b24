import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createMode } from '@vivarium/zookeeper-protocol'
import { freePort } from '../../../../packages/test-support/src/free-ports.ts'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { WireClient } from '../../../../packages/test-support/src/wire-client.ts'
import { until } from '../../brokers.ts'
import { classpath, without } from '../../peers.ts'

/** Responses about the process and about features that only Apache's server has. */
const different = new Set([
  ...['environment', 'hash', 'initial_configuration', 'monitor', 'restore', 'set_trace_mask', 'snapshot'],
  ...['system_properties', 'zabstate'],
])

test('the commands of the AdminServer respond with the same fields as Apache’s', {
  skip: without('apache-3.9'),
}, async () => {
  await using apaches = await AdminServer.start((servers: Processes) =>
    servers.startApache(1, classpath('apache-3.9')),
  )
  await using ours = await AdminServer.start((servers: Processes) => servers.start(1))
  const index = await apaches.read('')
  const names = Array.from(index.matchAll(/commands\/(\w+)/g), ([, name]) => name!)
  assert.ok(names.length > 25, index)
  for (const name of names.filter(command => !different.has(command))) {
    const [expected, actual] = [await apaches.read(`/${name}`), await ours.read(`/${name}`)]
    assert.deepEqual(shapeOf(JSON.parse(actual)), shapeOf(JSON.parse(expected)), name)
  }
})

test('a snapshot from Apache’s AdminServer is restored by ours, and the reverse', {
  skip: without('apache-3.9'),
}, async () => {
  await using apaches = await AdminServer.start((servers: Processes) =>
    servers.startApache(1, classpath('apache-3.9')),
  )
  await using ours = await AdminServer.start((servers: Processes) => servers.start(1))
  for (const [path, from, to] of [
    ['/apaches', apaches, ours],
    ['/ours', ours, apaches],
  ] as const) {
    await from.withClient(client => client.create(path, 'data'))
    const answer = await to.restore(await from.snapshot())
    assert.match(answer, /^\{\n {2}"last_zxid" : \d+,\n {2}"command" : "restore",\n {2}"error" : null\n\}$/)
    assert.equal((await to.withClient(client => client.get(path))).data?.toString(), 'data')
  }
})

const owner = { authorization: 'digest u:p' }

/** A standalone server, with a client that has an ephemeral znode and a watch. */
class AdminServer implements AsyncDisposable {
  readonly #processes: Processes
  readonly #port: number
  #client: WireClient | null = null

  private constructor(processes: Processes, port: number) {
    this.#processes = processes
    this.#port = port
  }

  static async start(start: (processes: Processes) => void): Promise<AdminServer> {
    const port = await freePort()
    const config = {
      'admin.enableServer': 'true',
      'admin.serverPort': port,
      'admin.snapshot.enabled': 'true',
      'admin.restore.enabled': 'true',
    }
    const processes = await Processes.configure(1, { config })
    const server = new AdminServer(processes, port)
    start(processes)
    await until(
      async () => (await processes.mode(1)) !== null,
      () => processes.output(1),
    )
    server.#client = await WireClient.connect(processes.port(1))
    await server.#client.create('/e', 'x', createMode.EPHEMERAL)
    await server.#client.get('/e', true)
    return server
  }

  async read(path: string): Promise<string> {
    return (await fetch(`http://127.0.0.1:${this.#port}/commands${path}`)).text()
  }

  async snapshot(): Promise<ArrayBuffer> {
    return (await fetch(`http://127.0.0.1:${this.#port}/commands/snapshot`, { headers: owner })).arrayBuffer()
  }

  async restore(body: ArrayBuffer): Promise<string> {
    const request = { method: 'POST', headers: owner, body }
    return (await fetch(`http://127.0.0.1:${this.#port}/commands/restore`, request)).text()
  }

  /** Uses a separate client, because a restore disconnects the existing ones. */
  async withClient<T>(use: (client: WireClient) => Promise<T>): Promise<T> {
    await using client = await WireClient.connect(this.#processes.port(1))
    return await use(client)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#client?.socket.destroy()
    await this.#processes[Symbol.asyncDispose]()
  }
}

/**
 * Returns the fields and types of a response. Treats keys that are numbers, such as session ids, as equal.
 */
function shapeOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(shapeOf)
  if (typeof value !== 'object' || value === null) return value === null ? null : typeof value
  const fields = Object.entries(value).map(([key, field]) => [
    /^\d+$/.test(key) ? 'number' : key,
    shapeOf(field),
  ])
  return Object.fromEntries(fields)
}
