// The simulator charges virtual time for each partition that a broker describes, so a long turn fails these
// tests on any machine.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FrameDecoder } from '@vivarium/bytes'
import {
  createAcls,
  decodeRequest,
  decodeResponse,
  encodeRequest,
  errorCode,
  type MetadataRequest,
  metadata,
  type UpdateMetadataRequest,
  updateMetadata,
} from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { brokerPort, clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'

const range = (length: number) => Array.from({ length }, (_, at) => at)
const header = { correlationId: 1, clientId: 'careless' }

/** Three brokers, of which the first knows many topics. No broker has their logs. */
async function clusterWith(
  topicCount: number,
  partitionCount: number,
  settings: Record<string, string> = {},
) {
  const world = new World(1)
  const cluster = clusterOf(3, world, { settings })
  await start(cluster)
  await world.pass(3_000)
  const { host, broker } = cluster.brokers[0]!
  const liveBrokers = cluster.brokers.map(({ id, host: own }) => ({
    id,
    endpoints: [{ host: own, port: brokerPort, listener: 'PLAINTEXT' }],
  }))
  const announce = (leader: number) => {
    const state = { leader, isr: [2, 3], replicas: [2, 3, 9] }
    const partitionStates = range(partitionCount).map(partitionIndex => ({ ...state, partitionIndex }))
    const topicStates = range(topicCount).map(at => ({ topicName: `t${at}`, partitionStates }))
    const request = encodeRequest(updateMetadata, 8, header, { controllerId: 1, liveBrokers, topicStates })
    broker!.metadata.update(decodeRequest(request.subarray(4)).body as UpdateMetadataRequest)
  }
  announce(2)
  const client = world.machine('10.0.9.1').start()

  /** Sends a request `times` times at once on a new connection, and resolves to the last response. */
  const send = async (
    version: number,
    names: readonly string[] | null,
    times = 1,
    { network } = client,
  ): Promise<Buffer> => {
    const connection = await network.connect({ host, port: brokerPort }, { timeoutMs: 1_000 })
    const topics = (names ?? (version === 0 ? [] : null))?.map(name => ({ name })) ?? null
    const request = encodeRequest(metadata, version, header, { topics } as MetadataRequest)
    const { promise, resolve } = Promise.withResolvers<Buffer>()
    const decoder = new FrameDecoder(2 ** 30)
    let answered = 0
    connection.onData = chunk => decoder.push(chunk, frame => ++answered === times && resolve(frame))
    connection.write(Buffer.concat(range(times).map(() => request)))
    return promise
  }
  const decoded = (version: number, frame: Buffer) => decodeResponse(metadata, version, frame).body
  const ask = async (version: number, names: readonly string[] | null) =>
    decoded(version, await during(world, 'it is answered', send(version, names)))
  return { world, cluster, announce, send, ask, decoded }
}

test('a large listing equals the answers about its single topics, in every version', async () => {
  const { ask } = await clusterWith(3, 2_000)
  const names = ['t0', 't1', 't2', 'missing']
  for (const version of range(13)) {
    const singles = []
    for (const name of names) singles.push(await ask(version, [name]))
    const topics = singles.flatMap(single => single.topics)
    assert.equal(topics[3]!.errorCode, errorCode.UNKNOWN_TOPIC_OR_PARTITION)
    assert.deepEqual(await ask(version, [...names, 't0']), { ...singles[0], topics })
    assert.deepEqual(await ask(version, null), { ...singles[0], topics: topics.slice(0, 3) })
  }
})

test('forty listings of 200,000 partitions cost about as much as one', async () => {
  const { world, send } = await clusterWith(200, 1_000)
  const startedMs = world.nowMs
  const listings = range(40).map(async () => (await send(12, null)).length)
  const lengths = await during(world, 'all are answered', Promise.all(listings))
  assert.equal(new Set(lengths).size, 1)
  assert.ok(world.nowMs - startedMs < 1_000, `${world.nowMs - startedMs} ms`)
  world.checkTurns()
})

test('clients that list all topics together each see only the topics that their ACLs allow', async () => {
  const { world, cluster, send, decoded } = await clusterWith(3, 3_000, {
    'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  })
  const hosts = ['10.0.9.2', '10.0.9.3']
  const clients = hosts.map(host => world.machine(host).start())
  const describeTopic = { resourceType: 2, resourcePatternType: 3, operation: 8, permissionType: 3 }
  const creations = hosts.map((host, at) => ({
    ...describeTopic,
    resourceName: `t${at}`,
    principal: 'User:*',
    host,
  }))
  const address = { host: cluster.brokers[0]!.host, port: brokerPort }
  const operator = await during(
    world,
    'it connects',
    clients[0]!.network.connect(address, { timeoutMs: 1_000 }),
  )
  operator.write(encodeRequest(createAcls, 3, header, { creations }))
  await world.pass(1_000)
  const listings = Promise.all(clients.map(client => send(12, null, 1, client)))
  const seen = (await during(world, 'both are answered', listings)).map(frame =>
    decoded(12, frame).topics.map(({ name }) => name),
  )
  assert.deepEqual(seen, [
    ['t0', 't2'],
    ['t1', 't2'],
  ])
})

test('a listing shows no part of an update that arrives meanwhile, and the next listing shows all of it', async () => {
  const { world, announce, send, ask, decoded } = await clusterWith(50, 1_000)
  const leadersIn = ({ topics }: ReturnType<typeof decoded>) =>
    new Set(topics.flatMap(({ partitions }) => partitions.map(({ leaderId }) => leaderId)))
  const first = send(12, null)
  await world.pass(50)
  announce(3)
  assert.deepEqual(leadersIn(decoded(12, await during(world, 'it is answered', first))), new Set([2]))
  assert.deepEqual(leadersIn(await ask(12, null)), new Set([3]))
})

test('hundreds of clients that ask without a pause get no broker suspected, and others are served', async () => {
  const { world, cluster, send, ask } = await clusterWith(1, 4_000)
  const storm = Promise.all(range(250).map(async () => (await send(12, ['t0'], 2)).length))
  await world.pass(2_200)
  const startedMs = world.nowMs
  await ask(12, [])
  assert.ok(world.nowMs - startedMs < 200, `${world.nowMs - startedMs} ms`)
  await during(world, 'the storm is over', storm)
  for (const { log } of cluster.brokers) assert.doesNotMatch(log, /suspect|fenc/i)
  world.checkTurns()
})
