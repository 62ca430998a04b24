// node packages/streams/test/stored-state/make.ts FILE [CLONE]
// Packs the topics, offsets and state folders that the streams of a release have written, for
// stored-state.thorough.test.ts. CLONE is a clone of that release; by default, this one. Run it once for each release.
// A clone of 0.7 or older loads only if Node has the flag `--conditions=source`.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Admin } from '@vivarium/kafka-client'
import { pack } from '../../../test-support/src/packed-folder.ts'
import { StoredCluster } from '../../../test-support/src/stored-cluster.ts'
import { applications, beforeUpgrade, inputTopics, resultsTopic, send, shop, untilWritten } from './shop.ts'

const [file, clone = '.'] = process.argv.slice(2)
const release = await import(pathToFileURL(join(clone, 'packages/streams/src/index.ts')).href)
const folder = await mkdtemp(join(tmpdir(), 'stored-state-'))
await using cluster = await StoredCluster.start(folder)
const names = [...inputTopics, ...applications.map(({ id }) => resultsTopic(id))]
await new Admin(cluster.kafka).createTopics(names.map(name => ({ name, partitions: 1 })))
await send(cluster.kafka, beforeUpgrade)
const { bootstrapServers } = cluster
for (const { id, guarantee, keepsFolder } of applications) {
  const state = keepsFolder ? { folder: join(folder, 'state') } : 'memory'
  await using _ = await shop(id, release).start({ bootstrapServers, guarantee, state, commitEvery: '50ms' })
  await untilWritten(cluster.kafka, id, beforeUpgrade)
}
await cluster.stop()
await writeFile(file!, await pack(folder, null))
await rm(folder, { recursive: true })
