import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FrameDecoder } from '@vivarium/bytes'
import { healthyDisk, healthyNetwork, World } from '@vivarium/simulator'
import {
  connectRequest,
  encode,
  errorCode,
  getDataRequest,
  opCode,
  readConnectResponse,
  setDataRequest,
} from '@vivarium/zookeeper-protocol'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { ensembleOf, type Member } from '../../../test-support/src/simulation/ensemble.ts'
import { FailoverSite } from './failover-site.ts'

let clientCount = 0

/** Opens a client connection, or returns to a session. Returns the frames from the server. */
async function connectTo(
  host: string,
  world: World,
  session = { sessionId: 0n, passwd: Buffer.alloc(16) as Buffer },
) {
  const { network } = world.machine(`10.0.3.${++clientCount % 250}`).start()
  const connection = await during(world, network.connect({ host, port: 2181 }, { timeoutMs: 1_000 }))
  const frames: Buffer[] = []
  const decoder = new FrameDecoder(1024 * 1024)
  connection.onData = chunk => decoder.push(chunk, frame => frames.push(Buffer.from(frame)))
  const send = (body: Buffer) => {
    const length = Buffer.alloc(4)
    length.writeInt32BE(body.length)
    connection.write(Buffer.concat([length, body]))
  }
  const request = { protocolVersion: 0, lastZxidSeen: 0n, timeOut: 30_000, readOnly: false, ...session }
  send(encode(connectRequest, request))
  await world.until('it has a session', 1_000, () => frames.length > 0)
  const { sessionId, passwd } = readConnectResponse(frames.shift()!)
  const ask = (xid: number, code: number, body: Buffer) => {
    const header = Buffer.alloc(8)
    header.writeInt32BE(xid, 0)
    header.writeInt32BE(code, 4)
    send(Buffer.concat([header, body]))
  }
  const setData = (path: string, xid: number) =>
    ask(xid, opCode.setData, encode(setDataRequest, { path, data: null, version: -1 }))
  const exists = (path: string, xid: number) =>
    ask(xid, opCode.exists, encode(getDataRequest, { path, watch: false }))
  return { frames, setData, exists, session: { sessionId, passwd: passwd! } }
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

/** Returns the version in the reply to `exists`. */
const versionIn = (reply: Buffer) => reply.readInt32BE(16 + 32)
const rootVersionAt = ({ server }: Member) => server!.tree.nodes.get('/')!.version

function stallDisks({ members }: FailoverSite): void {
  for (const { machine } of members) machine.disk.faults = { ...healthyDisk, latencyMs: [400, 400] }
}

const roles = ['leader', 'follower', 'observer'] as const
const memberIn = ({ members }: FailoverSite, role: string) =>
  members.find(({ server }) => server?.role === role)!
const moves = [
  { from: 'standalone', to: 'standalone', options: { voters: 1 } },
  ...roles.flatMap(from => roles.map(to => ({ from, to, options: { observers: 1 } }))),
  ...roles.map(role => ({
    from: role,
    to: role,
    options: { observers: 1, settings: { localSessionsEnabled: 'true' } },
  })),
]

for (const { from, to, options } of moves) {
  const kind = 'settings' in options ? 'local session' : 'session'

  test(`a ${kind} that moves from the ${from} to the ${to} reads its own pending write`, async () => {
    const site = await FailoverSite.start(1, options)
    const { world } = site
    const lost = await connectTo(memberIn(site, from).host, world)
    stallDisks(site)
    lost.setData('/', 1)
    await world.pass(60)
    const next = await connectTo(memberIn(site, to).host, world, lost.session)
    assert.equal(rootVersionAt(memberIn(site, to)), 0, 'the session is resumed before the disk is done')
    next.exists('/', 2)
    await world.until('it is answered', 5_000, () => next.frames.length > 0)
    assert.equal(versionIn(next.frames[0]!), 1)
  })

  test(`a ${kind} that moves from the ${from} to the ${to} does not wait for the writes of others`, async () => {
    const site = await FailoverSite.start(2, options)
    const { world } = site
    const lost = await connectTo(memberIn(site, from).host, world)
    const other = await connectTo(memberIn(site, from).host, world)
    stallDisks(site)
    other.setData('/', 1)
    await world.pass(60)
    const next = await connectTo(memberIn(site, to).host, world, lost.session)
    next.exists('/', 1)
    await world.until('it is answered', 5_000, () => next.frames.length > 0)
    assert.equal(versionIn(next.frames[0]!), 0)
  })
}

for (const [from, to] of [
  ['observer', 'follower'],
  ['follower', 'observer'],
] as const) {
  test(`a late write at the ${from} has no effect after a move to the ${to}, even if they share a link`, async () => {
    const site = await FailoverSite.start(3, { observers: 1, settings: { observerMasterPort: 2191 } })
    // One of the followers is the observer's master.
    for (const follower of site.followers) {
      const hosts = { observer: memberIn(site, 'observer').host, follower: follower.host }
      const lost = await connectTo(hosts[from], site.world)
      const next = await connectTo(hosts[to], site.world, lost.session)
      const version = rootVersionAt(site.leader)
      lost.setData('/', 1)
      await site.world.pass(500)
      assert.equal(rootVersionAt(site.leader), version)
      next.setData('/', 2)
      await site.world.until('its new connection writes', 1_000, () => rootVersionAt(site.leader) > version)
    }
  })
}

test('a deposed leader answers no read of a session that has written at its successor', async () => {
  const site = await FailoverSite.start(4, { settings: { 'fastFailover.enabled': 'false', syncLimit: 50 } })
  const { world, leader, followers } = site
  const { session } = await connectTo(leader.host, world)
  // The followers lose their connections, and the leader hears nothing of it.
  site.cutOff(leader, 'both')
  for (const follower of followers) follower.losePower()
  for (const follower of followers) follower.boot()
  await world.until('they elect another leader', 10_000, () => followers.every(({ isServing }) => isServing))
  const moved = await connectTo(followers[0]!.host, world, session)
  moved.setData('/', 1)
  await world.until('it is written', 1_000, () => moved.frames.length > 0)
  const back = await connectTo(leader.host, world, session)
  back.exists('/', 2)
  await world.pass(1_000)
  assert.deepEqual(back.frames, [])
})
