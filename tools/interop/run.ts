// `npm run interop`: downloads Apache's servers and tools, and clients in other languages, and tests this
// clone against them. `npm run interop -- clients znodes` runs only `clients.core.test.ts` and
// `znodes.core.test.ts`. `--lag` works as in `npm test`. `--core` runs only the scenarios named
// `*.core.test.ts`. `--download` runs no tests.
import { globSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { withLag } from '../tests/environment.ts'
import { maxFilesInDetail, runInDetail, runWithSummary } from '../tests/run-tests.ts'
import { classpath, corePeers, fetchPeer, peerNames, whatIs, without } from './peers.ts'

const usage = 'Usage: npm run interop -- [--core] [--lag] [--download] [SCENARIO ...]'

function readArguments() {
  const flag = { type: 'boolean' } as const
  try {
    return parseArgs({
      allowPositionals: true,
      options: { lag: flag, core: flag, download: flag, help: flag },
    })
  } catch (error) {
    console.error(`${(error as Error).message}\n${usage}`)
    process.exit(2)
  }
}

const { positionals: wanted, values } = readArguments()
const scenarios = globSync(`tools/interop/*${values.core ? '.core' : ''}.test.ts`).sort()
const names = scenarios.map(path => path.replace(/^.*\/|(\.core)?\.test\.ts$/g, ''))
if (values.help) {
  console.log(`${usage}\nScenarios: ${names.join(', ')}.`)
  process.exit(0)
}
const unknown = wanted.filter(name => !names.includes(name))
if (unknown.length > 0) {
  console.error(`Unknown scenario ${unknown.join(', ')}. Choose from: ${names.join(', ')}.`)
  process.exit(2)
}

console.error('Downloading the programs to test against (once; takes a few minutes) …')
const missing: string[] = []
for (const name of values.core ? corePeers : peerNames) {
  const reason = await fetchPeer(name)
  console.error(
    `  ${reason === null ? 'have' : 'MISS'}  ${whatIs(name)}${reason === null ? '' : `: ${reason}`}`,
  )
  if (reason !== null) missing.push(`${whatIs(name)}: ${reason}`)
}
if (values.download) process.exit(missing.length === 0 ? 0 : 1)

// These files of `npm test` test against Apache's servers, too, if APACHE_ZOOKEEPER_CLASSPATH is set.
const shared =
  wanted.length > 0 || values.core || without('apache-3.9')
    ? []
    : [
        'packages/zookeeper-server/test/quorum-apache.slow.test.ts',
        'packages/zookeeper-client/test/real-servers.test.ts',
      ]
const files = [...scenarios.filter((_, i) => wanted.length === 0 || wanted.includes(names[i]!)), ...shared]
const env = {
  ...(values.lag && withLag),
  APACHE_ZOOKEEPER_CLASSPATH: classpath('apache-3.9'),
}
// The suites of Curator and kazoo mostly wait, so they run together. Other files run one at a time, because
// each starts a cluster and often JVMs as well.
const byConcurrency = Map.groupBy(files, path => (path.endsWith('-suite.test.ts') ? 2 : 1))
for (const [concurrency, group] of byConcurrency) {
  // `--test-force-exit` ends a file whose failed test left something running.
  const run = { flags: [`--test-concurrency=${concurrency}`, '--test-force-exit'], files: group, env }
  const code = await (group.length > maxFilesInDetail ? runWithSummary([run]) : runInDetail(run))
  process.exitCode ||= code
}
if (missing.length > 0)
  console.error(`\nNot tested, because the download failed:\n${missing.map(line => `  ${line}\n`).join('')}`)
