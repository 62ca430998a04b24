import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import {
  DigestClient,
  digestServices,
  encode,
  learnerInfo,
  packetType,
  quorumPacket,
} from '@vivarium/zookeeper-protocol'
import { Caller } from '../../../test-support/src/fuzz/target.ts'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import {
  configFor,
  ensembleOf,
  type Member,
  serverLine,
} from '../../../test-support/src/simulation/ensemble.ts'
import { initialMessage } from '../../src/quorum/election/election-messages.ts'
import { loginMessage } from '../../src/quorum/member-logins.ts'
import { encodeLogRequest } from '../../src/quorum/repair/log-transfer.ts'

const jaas = '/jaas.conf'
const steps = ['enableSasl', 'learnerRequireSasl', 'serverRequireSasl'].map(name => `quorum.auth.${name}`)
const ids = [1, 2, 3]

/** Gives a member a password, and turns on the first `count` of the three settings. */
function protect(world: World, member: Member, count: number, password = 'secret'): void {
  const digest = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
  const sections = `QuorumServer { ${digest} user_member="secret"; };
    QuorumLearner { ${digest} username=member password="${password}"; };`
  world.machine(member.host).disk.install(jaas, sections)
  const settings = Object.fromEntries(steps.slice(0, count).map(key => [key, 'true']))
  const config = { 'java.security.auth.login.config': jaas, ...settings }
  member.configure(configFor(member.id, ids.map(serverLine), config))
}

function serving(world: World, members: readonly Member[]): Promise<void> {
  return world.until('all serve', 20_000, () => members.every(({ isServing }) => isServing))
}

async function protectedEnsemble(seed: number): Promise<{ world: World; members: readonly Member[] }> {
  const world = new World(seed)
  const { members } = ensembleOf(3, world)
  for (const member of members) {
    protect(world, member, steps.length)
    member.boot()
  }
  await serving(world, members)
  return { world, members }
}

test('quorum authentication can be enabled step by step while the ensemble works', async () => {
  const world = new World(41)
  const { members, connect } = ensembleOf(3, world)
  for (const member of members) member.boot()
  await serving(world, members)
  const zookeeper = clientOn('10.0.1.1', world, connect)
  for (let count = 1; count <= steps.length; count++) {
    for (const member of members) {
      member.kill()
      protect(world, member, count)
      member.boot()
      await serving(world, members)
      await during(world, zookeeper.create(`/step-${count}-${member.id}`))
    }
  }
  await during(world, zookeeper.close())
})

test('a member with a wrong password cannot join, and the logs of both sides say why', async () => {
  const { world, members } = await protectedEnsemble(42)
  const [first, ...others] = members as [Member, Member, Member]
  first.kill()
  protect(world, first, steps.length, 'guess')
  first.boot()
  await world.pass(20_000)
  assert.equal(first.isServing, false)
  assert.ok(others.every(({ isServing }) => isServing))
  assert.match(first.log, /cannot authenticate as member: unknown user or wrong password/)
  assert.match(others[0]!.log, /Failed to authenticate using SASL: 10\.0\.0\.1:\d+: unknown user or wrong/)
  assert.doesNotMatch(members.map(({ log }) => log).join(''), /secret|guess/)
})

// CVE-2018-8012: any server could join an ensemble of Apache's.
test('an unauthenticated server gets no data from the quorum ports', async () => {
  const { world, members } = await protectedEnsemble(43)
  const info = encode(learnerInfo, { serverid: 9n, protocolVersion: 0x10000, configVersion: 0n })
  const greeting = encode(quorumPacket, {
    type: packetType.OBSERVERINFO,
    zxid: 0n,
    data: info,
    authinfo: null,
  })
  const stranger = { host: '10.0.9.9', port: 3888 }
  const openings: [number, Buffer][] = [
    [2888, greeting],
    [3888, Buffer.concat([initialMessage(9n, [stranger]), Buffer.alloc(48)])],
    [3888, encodeLogRequest({ sid: 1n, before: 0n, maxBytes: 1_000_000 })],
  ]
  for (const { host } of members) {
    for (const [port, bytes] of openings) {
      const caller = new Caller(world, stranger.host, { host, port })
      await caller.open()
      await caller.say(bytes)
      await world.pass(10_000)
      assert.deepEqual([caller.take().length, caller.isOpen], [0, false], `port ${port} of ${host}`)
    }
  }
})

test('a recorded SASL exchange cannot be replayed', async () => {
  const { world, members } = await protectedEnsemble(44)
  const leader = members.find(({ server }) => server!.role === 'leader')!
  const caller = new Caller(world, '10.0.9.9', { host: leader.host, port: 2888 })
  const answerTo = async (token: Buffer) => {
    await caller.say(loginMessage(0, token))
    await world.pass(100)
    return caller.take()
  }
  const challenge = async () => {
    await caller.open()
    await world.pass(100)
    return (await answerTo(Buffer.alloc(0))).subarray(16)
  }
  const member = { username: 'member', password: 'secret' }
  const response = new DigestClient(digestServices.quorum, member, 'cnonce').take(await challenge())!
  assert.equal((await answerTo(response)).readInt32BE(8), 1, 'success')
  await challenge()
  assert.equal((await answerTo(response)).readInt32BE(8), -1, 'refused')
})
