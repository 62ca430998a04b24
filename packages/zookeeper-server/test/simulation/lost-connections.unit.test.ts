import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FrameDecoder } from '@vivarium/bytes'
import { healthyDisk, healthyNetwork, World } from '@vivarium/simulator'
import {
  connectRequest,
  encode,
  errorCode,
  opCode,
  readConnectResponse,
  setDataRequest,
} from '@vivarium/zookeeper-protocol'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { ensembleOf } from '../../../test-support/src/simulation/ensemble.ts'

/** Opens a client connection, or returns to a session. Returns the frames from the server. */
async function connectTo(
  host: string,
  world: World,
  session = { sessionId: 0n, passwd: Buffer.alloc(16) as Buffer },
) {
  const { network } = world.machine('10.0.1.9').start()
  const connection = await during(world, network.connect({ host, port: 2181 }, { timeoutMs: 1_000 }))
  const frames: Buffer[] = []
  const decoder = new FrameDecoder(1024 * 1024)
  connection.onData = chunk => decoder.push(chunk, frame => frames.push(Buffer.from(frame)))
  const send = (body: Buffer) => {
    const length = Buffer.alloc(4)
    length.writeInt32BE(body.length)
    connection.write(Buffer.concat([length, body]))
  }
  const request = { protocolVersion: 0, lastZxidSeen: 0n, timeOut: 4_000, readOnly: false, ...session }
  send(encode(connectRequest, request))
  await world.until('it has a session', 1_000, () => frames.length > 0)
  const { sessionId, passwd } = readConnectResponse(frames.shift()!)
  const setData = (path: string, xid: number) => {
    const header = Buffer.alloc(8)
    header.writeInt32BE(xid, 0)
    header.writeInt32BE(opCode.setData, 4)
    send(Buffer.concat([header, encode(setDataRequest, { path, data: null, version: -1 })]))
  }
  return { frames, setData, session: { sessionId, passwd: passwd! } }
}

test('a follower gives the result of a write to the connection that sent it, not to the next one of the session', async () => {
  const world = new World(11)
  world.network.faults = healthyNetwork
  const { members, connect } = ensembleOf(3, world)
  for (const member of members) member.boot()
  await world.until('all serve', 10_000, () => members.every(({ isServing }) => isServing))
  await during(world, clientOn('10.0.1.1', world, connect).create('/here'))
  const { host } = members.find(({ server }) => server?.role === 'follower')!
  const lost = await connectTo(host, world)
  // The first write is still being stored when the client returns.
  for (const member of members)
    world.machine(member.host).disk.faults = { ...healthyDisk, latencyMs: [100, 100] }
  lost.setData('/missing', 7)
  const next = await connectTo(host, world, lost.session)
  next.setData('/here', 7)
  await world.until('it is answered', 5_000, () => next.frames.length > 0)
  assert.equal(next.frames[0]!.readInt32BE(12), errorCode.OK)
})
