import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import {
  createRequest,
  encode,
  getDataRequest,
  opCode,
  openAcl,
  setWatches,
} from '@vivarium/zookeeper-protocol'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { fourLetterWord, WireClient } from '../../../../packages/test-support/src/wire-client.ts'
import { until } from '../../brokers.ts'
import { classpath } from '../../peers.ts'
import {
  type CarelessClient,
  lastWarnings,
  type Observed,
  range,
  repeat,
  type Servers,
} from './careless-client.ts'

export interface Ensemble extends Observed {
  /** A client of the leader, for preparations. */
  readonly zookeeper: ZooKeeper
  /** Opens a new session with the leader. It sends no pings, so by default it has a very long timeout. */
  open(timeoutMs?: number): Promise<WireClient>
  /** Like `open`, but returns a complete client, which closes its session at the end of the test. */
  client(): Promise<ZooKeeper>
}

/** Starts three servers with the shipped timeouts. Well-behaved clients use the leader and a follower. */
export async function startEnsemble(
  stack: AsyncDisposableStack,
  servers: Servers,
  settings: Record<string, string> = {},
): Promise<Ensemble> {
  const config = {
    tickTime: 2_000,
    initLimit: 10,
    syncLimit: 5,
    maxClientCnxns: 0,
    maxSessionTimeout: 600_000,
    ...settings,
  }
  const ensemble = stack.use(await Processes.configure(3, { config }))
  const { ids } = ensemble
  for (const id of ids) {
    if (servers === 'ours') ensemble.start(id)
    else ensemble.startApache(id, classpath('apache-3.9'), ['-Xmx1g'])
  }
  const leader = await ensemble.serving()
  const clientOf = async (id: number) =>
    stack.use(await ensemble.client({ connect: `127.0.0.1:${ensemble.port(id)}`, sessionTimeoutMs: 18_000 }))
  const neighbours = [await clientOf(leader), await clientOf(ids.find(id => id !== leader)!)]
  await neighbours[0]!.create('/neighbour')
  const behave = (zookeeper: ZooKeeper) =>
    Promise.all([zookeeper.setData('/neighbour', 'written'), zookeeper.getData('/neighbour')])
  const epochOf = async (id: number) => {
    const [, zxid] = /^Zxid: (\w+)$/m.exec(await fourLetterWord(ensemble.port(id), 'srvr'))!
    return BigInt(zxid!) >> 32n
  }
  await Promise.all(neighbours.map(behave))
  const sockets = new Set<WireClient['socket']>()
  stack.defer(() => {
    for (const socket of sockets) socket.destroy()
  })
  return {
    pids: ids.map(id => ensemble.pid(id)),
    port: ensemble.port(leader),
    warnings: () => lastWarnings(ids.map(id => ensemble.output(id))),
    behave: () => Promise.all(neighbours.map(behave)),
    leadership: async () => String(await epochOf(leader)),
    zookeeper: await clientOf(leader),
    client: () => clientOf(leader),
    open: async (timeoutMs = 600_000) => {
      const client = await WireClient.connect(ensemble.port(leader), { timeoutMs })
      sockets.add(client.socket)
      return client
    },
  }
}

export async function fill(
  zookeeper: ZooKeeper,
  parent: string,
  count: number,
  mode: 'persistent' | 'ephemeral',
) {
  await zookeeper.create(parent)
  for (let first = 0; first < count; first += 1_000)
    await zookeeper.multi(
      range(1_000).map(at => ({ op: 'create', path: `${parent}/item-${first + at}`, mode })),
    )
}

/** Sends the same request `count` times at once, and reads all replies. */
async function pipeline(client: WireClient, count: number, code: number, body: Buffer): Promise<void> {
  client.socket.cork()
  const xids = range(count).map(() => client.send(code, body))
  client.socket.uncork()
  for (const xid of xids) assert.equal((await client.nextReply())?.xid, xid, 'its connection was closed')
}

const read = (path: string, watch = false) => encode(getDataRequest, { path, watch })

export const carelessZooKeeperClients: readonly CarelessClient<Ensemble>[] = [
  {
    title: 'lists 20,000 children 1,000 times at once',
    source: 'https://github.com/python-zk/kazoo/issues/62',
    async prepare({ zookeeper, open }) {
      await fill(zookeeper, '/queue', 20_000, 'persistent')
      return async () => pipeline(await open(), 1_000, opCode.getChildren, read('/queue'))
    },
  },
  {
    title: 'leaks 300,000 ephemeral znodes and exits',
    source: 'https://github.com/apache/zookeeper/pull/1716',
    async prepare({ zookeeper, client }) {
      const leaking = await client()
      await fill(leaking, '/leaked', 300_000, 'ephemeral')
      const isGone = async () => (await zookeeper.exists('/leaked').catch(() => null))?.numChildren === 0
      return async () => {
        await leaking.close()
        await until(isGone, () => 'its znodes stay', 45_000)
      }
    },
  },
  {
    title: 'retries a refused write 100,000 times without backoff',
    source: 'https://github.com/python-zk/kazoo/issues/62',
    async prepare({ zookeeper, open }) {
      await zookeeper.create('/taken')
      const create = encode(createRequest, { path: '/taken', data: null, acl: [...openAcl], flags: 0 })
      return () => repeat(10, 10, async () => pipeline(await open(), 10_000, opCode.create, create))
    },
  },
  {
    title: 'opens and abandons 5,000 sessions',
    source: 'https://github.com/apache/curator/issues/557',
    prepare:
      async ({ open }) =>
      () =>
        repeat(5_000, 40, async () => (await open(4_000)).socket.destroy()),
  },
  {
    title: 'asks for 10 GB on 200 connections, and reads nothing',
    source: 'https://github.com/apache/zookeeper/pull/986',
    async prepare({ zookeeper, open }) {
      await zookeeper.create('/large', Buffer.alloc(500_000))
      const clients = await repeat(200, 20, () => open())
      return async () => {
        for (const client of clients) {
          client.socket.pause()
          for (const _ of range(100)) client.send(opCode.getData, read('/large'))
        }
        await sleep(8_000)
      }
    },
  },
  {
    title: 'wakes a herd of 3,000 watchers ten times',
    source: 'https://github.com/Netflix/curator/issues/167',
    async prepare({ zookeeper, open }) {
      await zookeeper.create('/herd')
      const herd = await repeat(3_000, 40, () => open())
      return () =>
        repeat(10, 1, async () => {
          await Promise.all(herd.map(client => client.call(opCode.getData, read('/herd', true))))
          await zookeeper.setData('/herd', Buffer.alloc(10_000))
          await Promise.all(herd.map(client => client.nextFrame()))
        })
    },
  },
  {
    title: 'restores 200,000 watches at each of three reconnects',
    source: 'https://github.com/apache/zookeeper/pull/1765',
    async prepare({ open }) {
      const none = { relativeZxid: 0n, dataWatches: [], childWatches: [] }
      const requests = range(40).map(part =>
        encode(setWatches, { ...none, existWatches: range(5_000).map(at => `/awaited/${part}-${at}`) }),
      )
      return () =>
        repeat(3, 1, async () => {
          await using client = await open()
          for (const request of requests) client.send(opCode.setWatches, request, -8)
          for (const _ of requests) await client.nextReply()
        })
    },
  },
]
