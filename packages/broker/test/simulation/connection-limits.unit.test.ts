import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterClientQuotas, apiVersions, encodeRequest } from '@vivarium/kafka-protocol'
import type { Connection, Network } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import { clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'

const host = '10.0.3.1'
const ports = { PLAINTEXT: 9092, CLIENTS: 9093 }
const question = encodeRequest(apiVersions, 0, { correlationId: 1, clientId: 'test' }, {})

interface Visitor {
  connection: Connection
  answeredMs: number
  closedMs: number
}

/** A broker with a listener for other brokers and one for clients. */
async function brokerWith(settings: Record<string, string | number>) {
  const world = new World(1)
  const cluster = clusterOf(1, world, {
    settings: {
      listeners: `PLAINTEXT://${host}:${ports.PLAINTEXT},CLIENTS://${host}:${ports.CLIENTS}`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT',
      'quota.window.num': 2,
      ...settings,
    },
  })
  await start(cluster)
  const networks = new Map<string, Network>()
  /** Connects, sends a request, and records the time of the response or the end. */
  const visit = async (from: string, listener: keyof typeof ports = 'CLIENTS') => {
    const network = networks.get(from) ?? world.machine(from).start().network
    networks.set(from, network)
    const address = { host, port: ports[listener] }
    const connection = await during(world, 'it connects', network.connect(address, { timeoutMs: 1_000 }))
    const visitor: Visitor = { connection, answeredMs: Infinity, closedMs: Infinity }
    connection.onData = () => {
      visitor.answeredMs = world.nowMs
    }
    connection.onClose = () => {
      visitor.closedMs = world.nowMs
    }
    connection.write(question)
    return visitor
  }
  return { world, cluster, visit }
}

test('connections above the limit of a listener wait until another one closes', async () => {
  const { world, visit } = await brokerWith({ 'listener.name.clients.max.connections': 2 })
  const visitors = [await visit('10.0.9.1'), await visit('10.0.9.2'), await visit('10.0.9.3')]
  await world.pass(1_000)
  assert.deepEqual(
    visitors.map(({ answeredMs }) => answeredMs < Infinity),
    [true, true, false],
  )
  visitors[0]!.connection.end()
  await world.until('the third is served', 1_000, () => visitors[2]!.answeredMs < Infinity)
})

test('new connections wait if there are too many of them in a second', async () => {
  const { world, visit } = await brokerWith({ 'max.connection.creation.rate': 5 })
  await world.pass(5_000)
  const visitors: Visitor[] = []
  for (let i = 1; i <= 20; i++) visitors.push(await visit(`10.0.9.${i}`))
  await world.until('all are served', 5_000, () => visitors.every(({ answeredMs }) => answeredMs < Infinity))
  const tookMs = visitors.at(-1)!.answeredMs - visitors[0]!.answeredMs
  assert.ok(tookMs > 2_500 && tookMs < 3_500, `${tookMs} ms`)
})

test('a broker that is full closes the connection of the idlest client for another broker', async () => {
  const { world, visit } = await brokerWith({ 'max.connections': 5 })
  const clients: Visitor[] = []
  while (clients.length === 0 || clients.at(-1)!.answeredMs < Infinity) {
    clients.push(await visit(`10.0.9.${clients.length + 1}`))
    await world.pass(100)
  }
  const other = await visit('10.0.3.2', 'PLAINTEXT')
  await world.until('the other broker is served', 1_000, () => other.answeredMs < Infinity)
  assert.deepEqual(
    clients.map(({ closedMs }) => closedMs < Infinity),
    clients.map((_, at) => at === 0),
  )
})

test('connections above the limit of an address are closed immediately', async () => {
  const { world, visit } = await brokerWith({ 'max.connections.per.ip.overrides': '10.0.9.1:1' })
  const visitors = [await visit('10.0.9.1'), await visit('10.0.9.1'), await visit('10.0.9.2')]
  await world.pass(1_000)
  assert.deepEqual(
    visitors.map(({ closedMs }) => closedMs < Infinity),
    [false, true, false],
  )
})

test('an address that connects too often is disconnected after a delay', async () => {
  const { world, cluster, visit } = await brokerWith({})
  const entity = [{ entityType: 'ip', entityName: '10.0.9.1' }]
  const ops = [{ key: 'connection_creation_rate', value: 1, remove: false }]
  const request = { entries: [{ entity, ops }], validateOnly: false }
  const administrator = new Administrator('10.0.4.1', cluster, new Set())
  await during(world, 'the quota is set', administrator.ask(1, alterClientQuotas, 1, request))
  const often = [await visit('10.0.9.1'), await visit('10.0.9.1'), await visit('10.0.9.1')]
  const other = await visit('10.0.9.2')
  await world.pass(3_000)
  assert.ok(often[0]!.answeredMs < Infinity && other.answeredMs < Infinity)
  assert.ok(often[2]!.closedMs - often[0]!.answeredMs > 900, 'it must wait before it can connect again')
})
