// node packages/testing/test/stored-data/make.ts FILE: packs the data folder of a cluster
// of this release,
// for stored-data.thorough.test.ts. Run it once for each release.
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pack } from '../../../test-support/src/packed-folder.ts'
import { StoredCluster } from '../../../test-support/src/stored-cluster.ts'
import { fill, survey } from './contents.ts'

const folder = await mkdtemp(join(tmpdir(), 'stored-data-'))
await using cluster = await StoredCluster.start(folder)
await fill(cluster)
const found = await survey(cluster)
// The data of broker 2 is in the state after a crash.
const crashed = `${folder}-2`
await cp(join(folder, 'broker-2'), crashed, { recursive: true })
await cluster.stop()
await rm(join(folder, 'broker-2'), { recursive: true })
await cp(crashed, join(folder, 'broker-2'), { recursive: true })
await writeFile(process.argv[2]!, await pack(folder, found))
await Promise.all([folder, crashed].map(path => rm(path, { recursive: true })))
