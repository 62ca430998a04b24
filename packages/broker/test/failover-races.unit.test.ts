// The parts of fast failover, in orders of events that a simulated cluster hardly ever produces.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog, sleep } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import type { Broker } from '../src/broker.ts'
import { IsolationWatch } from '../src/extensions/failover/isolation-watch.ts'
import { PeerWatch } from '../src/extensions/failover/peer-watch.ts'
import { Refutation } from '../src/extensions/failover/refutation.ts'
import {
  afterObservation,
  answerTo,
  gracePeriodMs,
  maxMissed,
  missedAfterInterval,
} from '../src/extensions/failover/verdicts.ts'
import { readSuspicion, type Suspicion, writeSuspicion } from '../src/metadata/suspicion-znode.ts'

const brokerEpoch = 10
const intervalMs = 300
const peerIds = [2, 3]
const suspected: Suspicion = { brokerEpoch, state: 'suspected', observers: peerIds }

/** Broker 1, and a ZooKeeper that holds only the registration and the suspicion of the broker in question. */
function scene(suspicion: Suspicion = { brokerEpoch, state: 'cleared', observers: [] }) {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const server = {
    suspicion,
    version: 0,
    registeredEpoch: brokerEpoch,
    probes: 0,
    latencyMs: 1,
    onRequest: () => {},
  }
  const reply = async <T>(result: T) => {
    server.onRequest()
    await sleep(clock, server.latencyMs)
    return result
  }
  const sessionListeners: { onRenewed(): void }[] = []
  const zookeeper = {
    isConnected: true,
    onSession: (listener: { onRenewed(): void }) => sessionListeners.push(listener),
    exists: () => reply({ czxid: BigInt(server.registeredEpoch) }),
    read: () =>
      reply({ data: Buffer.from(writeSuspicion(server.suspicion)), stat: { version: server.version } }),
    multi: () => reply(server.probes++),
    setData(_path: string, data: string) {
      server.suspicion = readSuspicion(1, Buffer.from(data))
      return reply(server.version++)
    },
  }
  const events: string[] = []
  const isolation = {
    isIsolated: false,
    confirmed: () => {},
    fenced: () => events.push('stops leading'),
    setIsolatedFrom(ids: readonly number[]) {
      this.isIsolated = ids.length > 0
    },
  }
  const parts = {
    id: 1,
    epoch: brokerEpoch,
    clock,
    zookeeper,
    log: silentLog,
    settings: { values: { 'zookeeper.session.timeout.ms': 18_000 } },
    features: { fastFailoverLevel: 2, peers: new Map(peerIds.map(id => [id, {}])) },
    metadata: { isAlive: () => true },
    controller: { replaceIfHeldBy: () => {} },
    replicas: { stalledMs: 0, isolation },
  }
  return { world, server, events, parts, sessionListeners, broker: parts as unknown as Broker }
}

type Scene = ReturnType<typeof scene>

test('a suspicion does not apply to a later registration', () => {
  const later = { brokerEpoch: brokerEpoch + 1, observer: 2, unansweredMs: gracePeriodMs, isImmune: false }
  assert.deepEqual(afterObservation(suspected, later), {
    ...suspected,
    brokerEpoch: later.brokerEpoch,
    observers: [2],
  })
  assert.equal(answerTo({ ...suspected, state: 'fenced' }, later), 'nothing')
})

test('an observer that was paused counts no missed heartbeat', () => {
  const peers = [{ missed: 2, isAwaited: true }]
  assert.deepEqual(missedAfterInterval(peers, { isObserverSlow: false }), [3])
  assert.deepEqual(missedAfterInterval(peers, { isObserverSlow: true }), [0])
})

/** Starts to watch a peer to which every connection fails with this error code. */
function watchFailingPeer({ parts }: Scene, code = 'ECONNREFUSED'): PeerWatch {
  const connect = () => Promise.reject(Object.assign(new Error(code), { code }))
  const broker = { ...parts, security: { networkFor: () => ({ connect }) } } as unknown as Broker
  return new PeerWatch(broker, { id: 4, epoch: brokerEpoch } as PeerWatch['peer'], {
    host: '10.0.0.4',
    port: 9092,
  })
}

test('of all connection errors, only a refusal raises a suspicion', async () => {
  for (const code of ['ECONNREFUSED', 'ETIMEDOUT', 'ENOTFOUND', 'CERT_HAS_EXPIRED']) {
    const made = scene()
    watchFailingPeer(made, code)
    await made.world.pass(1_000)
    assert.equal(made.server.suspicion.state, code === 'ECONNREFUSED' ? 'suspected' : 'cleared', code)
  }
})

test('an observer reports nothing if its peer registers again between two of its reads', async () => {
  const made = scene()
  made.server.onRequest = () => {
    made.server.registeredEpoch = brokerEpoch + 1
  }
  watchFailingPeer(made)
  await made.world.pass(1_000)
  assert.equal(made.server.version, 0)
})

test('a jump of the wall clock does not shorten the grace period of a suspect', async () => {
  const made = scene(suspected)
  const { world, server } = made
  watchFailingPeer(made)
  await world.pass(10)
  world.machine('10.0.0.1').shiftClock(60_000)
  await world.pass(gracePeriodMs - 20)
  assert.equal(server.suspicion.state, 'suspected')
  await world.pass(gracePeriodMs)
  assert.equal(server.suspicion.state, 'fenced')
})

function startRefuting({ broker, parts, server, events }: Scene): void {
  const registerAgain = async () => {
    events.push('registers')
    await sleep(parts.clock, 50)
    parts.epoch = ++server.registeredEpoch
  }
  new Refutation(broker, { registerAgain, refuseConnections: () => {} }).start()
}

test('a fenced broker stops leading and then registers once, even if two checks are due together', async () => {
  const made = scene({ ...suspected, state: 'fenced' })
  startRefuting(made)
  made.sessionListeners[0]!.onRenewed()
  await made.world.pass(1_000)
  assert.deepEqual(made.events, ['stops leading', 'registers'])
})

test('a broker refutes no suspicion once another process has taken its id', async () => {
  for (const isTaken of [false, true]) {
    const made = scene(suspected)
    if (isTaken) made.server.registeredEpoch++
    startRefuting(made)
    await made.world.pass(1_000)
    assert.equal(made.server.suspicion.state, isTaken ? 'suspected' : 'refuted')
  }
})

test('a broker is isolated only while both its peers and ZooKeeper are silent, and sends one probe at a time', async () => {
  const { world, server, parts, broker } = scene()
  const watch = new IsolationWatch(broker, () => {})
  const isIsolatedAfter = async (peers: 'respond' | 'are silent') => {
    for (let interval = 1; interval <= 2 * maxMissed; interval++) {
      const silentIntervals = peers === 'respond' ? 0 : interval
      watch.check(peerIds.map(id => ({ peer: { id }, silentIntervals }) as PeerWatch))
      await world.pass(intervalMs)
    }
    return parts.replicas.isolation.isIsolated
  }
  assert.equal(await isIsolatedAfter('are silent'), false)
  server.probes = 0
  server.latencyMs = 3_600_000
  assert.deepEqual([await isIsolatedAfter('respond'), server.probes], [false, 0])
  assert.deepEqual([await isIsolatedAfter('are silent'), server.probes], [true, 1])
  assert.equal(await isIsolatedAfter('respond'), false)
})
