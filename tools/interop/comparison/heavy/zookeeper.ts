import assert from 'node:assert/strict'
import { ByteReader, ByteWriter } from '@vivarium/bytes'
import {
  addWatchMode,
  addWatchRequest,
  createMode,
  createRequest,
  encode,
  getDataRequest,
  type MultiOp,
  opCode,
  openAcl,
  readMultiResponse,
  setDataRequest,
  writeMultiRequest,
} from '@vivarium/zookeeper-protocol'
import { WireClient } from '../../../../packages/test-support/src/wire-client.ts'
import { range, repeat } from '../careless/careless-client.ts'
import { type Ensemble, fill } from '../careless/zookeeper.ts'
import type { HeavyClient } from './heavy-client.ts'

const read = (type: number, path: string, watch = false): MultiOp => ({
  type,
  body: encode(getDataRequest, { path, watch }),
})

const set = (path: string): MultiOp => ({
  type: opCode.setData,
  body: encode(setDataRequest, { path, data: Buffer.alloc(80), version: -1 }),
})

const createNext = (path: string): MultiOp => ({
  type: opCode.create,
  body: encode(createRequest, {
    path,
    data: Buffer.alloc(200),
    acl: [...openAcl],
    flags: createMode.PERSISTENT_SEQUENTIAL,
  }),
})

function together(type: number, ops: MultiOp[]): MultiOp {
  const writer = new ByteWriter(1024)
  writeMultiRequest(writer, ops)
  return { type, body: writer.written() }
}

/** Opens a session, sends all requests without waiting for replies, and checks that each succeeds. */
async function pipeline(port: number, requests: readonly MultiOp[]): Promise<void> {
  const client = await WireClient.connect(port, { timeoutMs: 120_000 })
  try {
    client.socket.cork()
    for (const { type, body } of requests) client.send(type, body)
    client.socket.uncork()
    for (const { type } of requests) {
      const reply = await client.nextReply()
      assert.ok(reply !== null, 'its connection was closed')
      assert.equal(reply.err, 0)
      if (type === opCode.multi) assert.notEqual(readMultiResponse(new ByteReader(reply.body))[0]!.type, -1)
    }
  } finally {
    client.socket.destroy()
  }
}

export const heavyZooKeeperClients: readonly HeavyClient<Ensemble>[] = [
  {
    title: 'fills a cache of 200,000 znodes, as Curator does',
    async prepare({ zookeeper }) {
      await zookeeper.create('/cached')
      const parents = range(20).map(at => `/cached/${at}`)
      for (const parent of parents) await fill(zookeeper, parent, 10_000, 'persistent')
      const watch = encode(addWatchRequest, { path: '/cached', mode: addWatchMode.persistentRecursive })
      const requests = parents.flatMap(parent => [
        read(opCode.getChildren2, parent),
        ...range(10_000).map(at => read(opCode.getData, `${parent}/item-${at}`)),
      ])
      return port => pipeline(port, [{ type: opCode.addWatch, body: watch }, ...requests])
    },
  },
  {
    title: 'alternates 200 multis with multiReads, as ClickHouse does',
    async prepare({ zookeeper }) {
      for (const path of ['/table', '/table/log', '/table/parts']) await zookeeper.create(path)
      const insert = [
        together(opCode.multiRead, [
          read(opCode.getData, '/table'),
          read(opCode.getChildren, '/table/parts'),
        ]),
        together(opCode.multi, [
          createNext('/table/log/log-'),
          createNext('/table/parts/all-'),
          set('/table'),
        ]),
      ]
      return port =>
        pipeline(
          port,
          range(200).flatMap(() => insert),
        )
    },
  },
  {
    title: 'reads and rewrites 20,000 partition states, as a new controller does',
    async prepare({ zookeeper }) {
      await fill(zookeeper, '/states', 20_000, 'persistent')
      const paths = range(20_000).map(at => `/states/item-${at}`)
      const requests = [
        read(opCode.getChildren, '/states', true),
        ...paths.map(path => read(opCode.getData, path, true)),
        ...paths.map(path => together(opCode.multi, [set(path)])),
      ]
      return port => pipeline(port, requests)
    },
  },
  {
    title: 'lists a queue of 20,000 items after each of 100 writes',
    async prepare({ zookeeper }) {
      await fill(zookeeper, '/queue', 20_000, 'persistent')
      const requests = range(100).flatMap(() => [set('/queue'), read(opCode.getChildren, '/queue')])
      return port => pipeline(port, requests)
    },
  },
  {
    title: 'reads one znode of 900 KB in 200 sessions',
    async prepare({ zookeeper }) {
      await zookeeper.create('/configuration', Buffer.alloc(900_000))
      return port => repeat(200, 200, () => pipeline(port, [read(opCode.getData, '/configuration')]))
    },
  },
  {
    title: 'creates 3,000 znodes in one multi, under an enforced quota',
    async prepare({ zookeeper }) {
      const quota = '/zookeeper/quota/tenant'
      for (const path of ['/tenant', quota]) await zookeeper.create(path)
      await zookeeper.create(
        `${quota}/zookeeper_limits`,
        'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=99999',
      )
      await zookeeper.create(`${quota}/zookeeper_stats`, 'count=0,bytes=0')
      const creates = range(3_000).map(() => createNext('/tenant/item-'))
      return port => pipeline(port, [together(opCode.multi, creates)])
    },
  },
]
