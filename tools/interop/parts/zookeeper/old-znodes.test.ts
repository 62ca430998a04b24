// A znode crosses 2³¹ created children in an ensemble of Vivarium's and Apache's servers.
import assert from 'node:assert/strict'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { ageZnode } from '../../../../packages/test-support/src/aged-znodes.ts'
import { startServer, temporaryFolder } from '../../../../packages/test-support/src/embedded-server.ts'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { openZooKeeper } from '../../brokers.ts'
import { classpath, without } from '../../peers.ts'

const sequential = { mode: 'persistent-sequential' } as const

async function installOldZnode(ensemble: Processes): Promise<void> {
  await using folder = await temporaryFolder()
  await using seed = await startServer({ folder: folder.path })
  {
    await using zookeeper = openZooKeeper(`127.0.0.1:${seed.port}`)
    await zookeeper.create('/old')
  }
  await ageZnode(seed.server, '/old', { cversion: 2 ** 31 - 2 })
  await seed.stop()
  for (const id of ensemble.ids)
    await cp(join(folder.path, 'data', 'version-2'), join(ensemble.folder, `data${id}`, 'version-2'), {
      recursive: true,
    })
}

async function statOn(port: number) {
  await using zookeeper = openZooKeeper(`127.0.0.1:${port}`)
  await zookeeper.sync('/old')
  return await zookeeper.exists('/old')
}

for (const leader of ['Vivarium', 'Apache'])
  test(`all servers agree on a znode with 2³¹ children while ${leader} leads`, {
    skip: without('apache-3.9'),
  }, async () => {
    await using ensemble = await Processes.configure(3)
    await installOldZnode(ensemble)
    const start = (id: number, isOurs: boolean) =>
      isOurs ? ensemble.start(id) : ensemble.startApache(id, classpath('apache-3.9'))
    // Both servers have the same history, so the larger id wins the election.
    start(1, leader !== 'Vivarium')
    start(2, leader === 'Vivarium')
    assert.equal(await ensemble.serving([1, 2]), 2)

    await using zookeeper = openZooKeeper(`127.0.0.1:${ensemble.port(2)}`)
    const create = async (prefix: string) => (await zookeeper.create(prefix, '', sequential)).path
    assert.equal(await create('/old/a'), '/old/a2147483646')
    assert.equal(await create('/old/a'), '/old/a2147483647')
    await assert.rejects(create('/old/a'), /NODEEXISTS/)
    await zookeeper.delete('/old/a2147483646')
    assert.equal(await create('/old/b'), '/old/b2147483647')
    assert.deepEqual(await statOn(ensemble.port(1)), await statOn(ensemble.port(2)))
    // Apache's leader predicts a wrong digest for these creates, which even its own tree does not have.
    if (leader === 'Vivarium')
      assert.doesNotMatch(ensemble.output(1) + ensemble.output(2), /Digests are not matching/)
  })
