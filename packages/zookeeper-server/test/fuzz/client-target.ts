import assert from 'node:assert/strict'
import { connectRequest, encode, getSaslRequest, opCode, setWatches2 } from '@vivarium/zookeeper-protocol'
import { framed, mutated } from '../../../test-support/src/fuzz/mutate.ts'
import {
  Caller,
  calmDisk,
  calmWorld,
  expectUp,
  type Target,
  type TargetKind,
} from '../../../test-support/src/fuzz/target.ts'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { configFor, hostOf, Member } from '../../../test-support/src/simulation/ensemble.ts'
import { oddRequest } from './odd-requests.ts'

const hello = framed(
  encode(connectRequest, {
    protocolVersion: 0,
    lastZxidSeen: 0n,
    timeOut: 4_000,
    sessionId: 0n,
    passwd: Buffer.alloc(16),
    readOnly: false,
  }),
)
const words = ['ruok', 'stat', 'srvr', 'cons', 'wchp', 'dump', 'isro', 'stmk', 'hash', 'conf'].map(word =>
  Buffer.from(word),
)
const watches = encode(setWatches2, {
  relativeZxid: 1n,
  dataWatches: ['/a', '/b'],
  existWatches: ['/c'],
  childWatches: ['/'],
  persistentWatches: ['/a'],
  persistentRecursiveWatches: ['/'],
})

/** The two messages of a SASL exchange. The second one answers no challenge. */
const logins = [
  '',
  'username="a",realm="zk-sasl-md5",nonce="n",cnonce="c",nc=00000001,qop=auth,digest-uri="zookeeper/zk-sasl-md5",response=00',
].map(token => encode(getSaslRequest, { token: Buffer.from(token) }))
const users = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };'

/** The client port of a standalone server, before and during a session. */
export const client: TargetKind = {
  inputsPerSeed: 4_000,
  share: 0.62,
  slackBytes: 8 * 1024 * 1024,
  open: async (seed): Promise<Target> => {
    const world = calmWorld(seed)
    const { chance } = world
    const member = new Member(1, hostOf(1), world)
    calmDisk(world, hostOf(1))
    world.machine(hostOf(1)).disk.install('/jaas.conf', users)
    const settings = {
      snapCount: 3_000,
      extendedTypesEnabled: 'true',
      '4lw.commands.whitelist': '*',
      'java.security.auth.login.config': '/jaas.conf',
      allowSaslFailedClients: 'true',
    }
    member.configure(configFor(1, [], settings))
    member.boot()
    await world.until('it serves', 10_000, () => member.isServing)
    const witness = clientOn('10.0.1.1', world, `${hostOf(1)}:2181`)
    await during(world, witness.connected())
    const states: string[] = []
    witness.onState(state => states.push(state))
    const caller = new Caller(world, '10.0.1.2', { host: hostOf(1), port: 2181 })
    let isFresh = false
    let fed = 0

    const request = (): Buffer => {
      const { code, body } = chance.pick([
        () => ({ code: opCode.setWatches2, body: watches }),
        () => ({ code: opCode.sasl, body: chance.pick(logins) }),
        ...Array(18).fill(() => oddRequest(chance)),
      ])()
      const header = Buffer.alloc(8)
      header.writeInt32BE(chance.pick([1, 2, -2, -4, -8, chance.below(2 ** 31)]))
      header.writeInt32BE(chance.below(10) === 0 ? chance.between(-12, 110) : code, 4)
      return Buffer.concat([header, body])
    }
    return {
      input: () => {
        isFresh = chance.below(12) === 0
        if (isFresh) return mutated(chance.pick([hello, ...words]), chance)
        const body = request()
        if (chance.below(8) === 0) return mutated(framed(body), chance)
        return framed(chance.below(4) === 0 ? body : mutated(body, chance))
      },
      feed: async input => {
        if (isFresh || !caller.isOpen) {
          await caller.open()
          if (!isFresh) await caller.say(hello)
        }
        await caller.say(input)
        if (isFresh) caller.close()
        expectUp([member])
        if (++fed % 500 === 0) await during(world, witness.create(`/witness-${fed}`))
      },
      finish: async () => {
        caller.close()
        assert.deepEqual(states, [], 'nobody else notices')
        await during(world, witness.close())
        await world.pass(100)
        const { digest, nodeCount } = member.server!.tree
        member.kill()
        member.boot()
        await world.until('it serves again', 10_000, () => member.isServing)
        const { tree } = member.server!
        assert.deepEqual([tree.digest, tree.nodeCount], [digest, nodeCount])
        member.kill()
      },
    }
  },
}
