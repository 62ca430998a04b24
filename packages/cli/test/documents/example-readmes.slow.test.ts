// Runs every command in the README of each example as it is printed, on a cluster with other ports.
// `npm run interop -- examples` does the same with the installed package, and adds the two slowest examples.
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { exampleNames, takeTour } from '../examples/tours.ts'
import { RunningCluster } from '../running-cluster.ts'

const root = fileURLToPath(new URL('../../../..', import.meta.url))

let cluster: RunningCluster
before(async () => {
  cluster = await RunningCluster.start()
})
after(() => cluster?.[Symbol.asyncDispose]())

const adapt = (command: string) =>
  command
    .replace(' data/', ` '${cluster.folder}'/`)
    .replace(/vivarium kill \S+/, `$& --data '${cluster.folder}'`)
    // npm would run the setup first, which must not change files during the tests.
    .replace(/^npm run example --/, `'${process.execPath}' examples/run.ts`)
    .replace(/^npx --no-install node/, `'${process.execPath}'`)

for (const example of exampleNames.filter(name => !['big-data', 'real-time-monitoring'].includes(name)))
  test(`every command in the README of the example ${example} works as documented`, t => {
    const { folder, zookeeperPort, kafkaPort } = cluster
    return takeTour(t, example, {
      cwd: root,
      readmes: join(root, 'examples'),
      data: folder,
      zookeeperPort,
      kafkaPort,
      adapt,
    })
  })
