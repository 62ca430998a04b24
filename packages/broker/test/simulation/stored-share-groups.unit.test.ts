import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { loneBroker, type StoredDisks, StoredWorker } from './stored-share-groups.ts'

const fixtures = new URL('../fixtures/share-groups/', import.meta.url)

for (const name of readdirSync(fixtures))
  test(`a share group that ${name.replace('.json.gz', '')} has stored continues with its member, its configuration and its unfinished records`, async () => {
    const stored: { epoch: number; disks: StoredDisks } = JSON.parse(
      gunzipSync(readFileSync(new URL(name, fixtures))).toString(),
    )
    const cluster = loneBroker()
    const { world, brokers } = cluster
    for (const [host, files] of Object.entries(stored.disks))
      for (const [path, content] of Object.entries(files))
        world.machine(host).disk.install(path, Buffer.from(content, 'base64'))
    await start(cluster)
    const worker = new StoredWorker(cluster)
    worker.epoch = stored.epoch
    assert.deepEqual(await during(world, 'it has partitions', worker.beat()), [0, 1])
    assert.deepEqual(await during(world, 'it has jobs', worker.take()), ['0:3×2', '0:5×1', '0:6×1', '1:1×1'])
    assert.equal(brokers[0]!.broker!.configs.groupTexts('workers').get('share.auto.offset.reset'), 'earliest')
  })
