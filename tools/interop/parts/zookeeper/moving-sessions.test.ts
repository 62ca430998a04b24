// A session moves between the servers of an ensemble of Vivarium's and Apache's servers. Our leader appends a byte
// to its answer to REVALIDATE, and our learners sync if that byte is missing.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { WireClient } from '../../../../packages/test-support/src/wire-client.ts'
import { createRequest, encode, opCode, openAcl } from '../../../../packages/zookeeper-protocol/src/index.ts'
import { classpath, without } from '../../peers.ts'

const ephemeral = 1
const pipelinedWrites = 20
/** Contains each move between two servers, and each reconnect to the same server. */
const route = [1, 2, 2, 3, 3, 1, 3, 2, 1]

async function resume(port: number, { sessionId, password }: WireClient): Promise<WireClient> {
  return await WireClient.connect(port, { sessionId, password })
}

/** Sends creates, and closes the connection as soon as the first one is answered. */
async function interruptWrites(client: WireClient, parent: string): Promise<void> {
  assert.equal(await client.create(parent), parent)
  for (let index = 0; index < pipelinedWrites; index++) {
    const request = { path: `${parent}/${index}`, data: null, acl: [...openAcl], flags: ephemeral }
    client.send(opCode.create, encode(createRequest, request))
  }
  assert.equal((await client.nextReply())?.err, 0)
  client.socket.destroy()
}

for (const leader of ['Vivarium', 'Apache'])
  test(`a session moves between all servers while ${leader} leads`, {
    skip: without('apache-3.9'),
  }, async () => {
    await using ensemble = await Processes.configure(3)
    const isOurs = (id: number) => id === 3 || (id === 2) === (leader === 'Vivarium')
    const start = (id: number) =>
      isOurs(id) ? ensemble.start(id) : ensemble.startApache(id, classpath('apache-3.9'))
    // Both servers have the same history, so the larger id wins the election.
    start(1)
    start(2)
    assert.equal(await ensemble.serving([1, 2]), 2)

    // Until the third server starts, the leader's quorum depends on a follower of the other kind.
    let client = await WireClient.connect(ensemble.port(2))
    for (const id of [1, 2, 1]) {
      client.socket.destroy()
      client = await resume(ensemble.port(id), client)
      assert.equal((await client.exists('/')).err, 0)
    }
    client.socket.destroy()
    start(3)
    assert.equal(await ensemble.serving(), 2)

    client = await WireClient.connect(ensemble.port(1))
    const { sessionId } = client
    for (const [step, id] of route.entries()) {
      const parent = `/step-${step}`
      await interruptWrites(client, parent)
      client = await resume(ensemble.port(id), client)
      assert.equal(client.sessionId, sessionId)
      const seen = await client.children(parent)
      // Apache's servers promise nothing here, and may pass a reply to an old write to the new connection.
      if (!isOurs(id)) continue
      assert.equal((await client.set(parent, 'after all earlier writes')).err, 0)
      assert.deepEqual(await client.children(parent), seen, `step ${step}, at server ${id}`)
    }
    assert.equal((await client.closeSession()).err, 0)
    client.socket.destroy()

    for (const id of ensemble.ids) {
      await using late = await resume(ensemble.port(id), client)
      assert.equal(late.sessionId, 0n, `server ${id} has resumed a closed session`)
    }
    assert.equal(await ensemble.serving(), 2)
  })
