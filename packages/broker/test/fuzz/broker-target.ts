import assert from 'node:assert/strict'
import { metadata } from '@vivarium/kafka-protocol'
import { framed, mutated } from '../../../test-support/src/fuzz/mutate.ts'
import { Caller, calmWorld, type Target, type TargetKind } from '../../../test-support/src/fuzz/target.ts'
import { clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from '../simulation/administrator.ts'
import { loginRequest, mechanisms, rightLogin } from './login-messages.ts'
import { recordedRequests } from './recorded-requests.ts'

const host = '10.0.3.1'
const loginPort = 9093
const module = 'org.apache.kafka.common.security.plain.PlainLoginModule'

/** A SASL listener, before authentication, and after that of a user without permissions. */
export const broker: TargetKind = {
  inputsPerSeed: 4_000,
  share: 0.02,
  slackBytes: 16 * 1024 * 1024,
  open: async (seed): Promise<Target> => {
    const world = calmWorld(seed)
    const { chance } = world
    const cluster = clusterOf(1, world, {
      settings: {
        listeners: `PLAINTEXT://${host}:9092,LOGIN://${host}:${loginPort}`,
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT',
        'sasl.enabled.mechanisms': mechanisms.join(','),
        'sasl.oauthbearer.jwks.endpoint.url': 'https://127.0.0.1:1/keys',
        'sasl.oauthbearer.expected.audience': 'kafka',
        'sasl.oauthbearer.expected.issuer': 'provider',
        'listener.name.login.plain.sasl.jaas.config': `${module} required user_anna="right";`,
        'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
        'super.users': 'User:ANONYMOUS',
        // After authentication, the memory for a request is allocated when its length arrives.
        'socket.request.max.bytes': 1024 * 1024,
        'default.replication.factor': 1,
        'min.insync.replicas': 1,
      },
    })
    await start(cluster)
    const [server] = cluster.brokers
    const witness = new Administrator('10.0.4.1', cluster, new Set())
    await during(world, 'the topic is there', witness.create('orders', 1, 1))
    const expectWell = async () => {
      assert.ok(server!.isUp, `the broker ended:\n${server!.log}`)
      const answer = await during(world, 'others are served', witness.ask(1, metadata, 12, { topics: null }))
      assert.deepEqual(
        answer?.topics.map(topic => topic.name),
        ['orders'],
      )
    }
    const caller = new Caller(world, '10.0.9.9', { host, port: loginPort })
    let isStranger = true
    let fed = 0
    return {
      input: () => {
        isStranger = chance.below(2) === 0
        if (!isStranger) {
          const request = mutated(chance.pick(recordedRequests), chance, recordedRequests)
          return chance.below(8) === 0 ? mutated(framed(request), chance) : framed(request)
        }
        const request = loginRequest(chance)
        return chance.below(4) === 0 ? request : mutated(request, chance)
      },
      feed: async input => {
        if (!caller.isOpen || chance.below(10) === 0) {
          await caller.open()
          if (!isStranger) for (const message of rightLogin) await caller.say(message)
        }
        await caller.say(input)
        if (++fed % 500 === 0) await expectWell()
      },
      finish: async () => {
        caller.close()
        await world.pass(5_000)
        await expectWell()
      },
    }
  },
}
