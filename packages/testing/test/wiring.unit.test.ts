import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock, Connection, Network } from '@vivarium/platform'
import { Activity, ProcessLife } from '../src/process-life.ts'
import type { Wire } from '../src/wire.ts'
import { type Endpoint, Wiring } from '../src/wiring.ts'

const host = '127.0.0.1'
const sourcePort = 40_000

const connectionOf = (local: number, remote: number) =>
  ({ local: { host, port: local }, remote: { host, port: remote } }) as Connection

test('a client is not mistaken for a member that uses the same source port for another destination', async () => {
  // A real network chooses the source ports by itself.
  const listeners = new Map<number, (connection: Connection) => void>()
  const wiring = new Wiring({
    listen: async (address, onConnection) => {
      if (listeners.has(address.port)) throw Object.assign(new Error('in use'), { code: 'EADDRINUSE' })
      listeners.set(address.port, onConnection)
      return { address, close: async () => {} }
    },
    connect: async address => connectionOf(sourcePort, address.port),
  } satisfies Network)
  const start = async (name: string) => {
    const address = { host, port: await wiring.reserve(name) }
    const network = wiring.network({ name } as Endpoint, new ProcessLife(new Activity()), {} as Clock)
    const accepted: Wire[] = []
    await network.listen(address, wire => accepted.push(wire as Wire))
    const accept = () => {
      listeners.get(address.port)!(connectionOf(address.port, sourcePort))
      return accepted.at(-1)!
    }
    return { address, network, accept }
  }
  const server = await start('server 1')
  const broker = await start('broker 1')

  await broker.network.connect(server.address, { timeoutMs: 1 })
  assert.deepEqual([server.accept().peer, broker.accept().peer], ['broker 1', null])
})
