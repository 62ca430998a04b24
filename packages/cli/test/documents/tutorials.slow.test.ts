// Runs the commands of the README and of docs/tutorials/first-steps.md as they are printed, on a cluster with
// other ports.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { readmeOutputs, redirection } from '../../../../tools/examples.ts'
import { RunningCluster } from '../running-cluster.ts'

const root = fileURLToPath(new URL('../../../..', import.meta.url))

/** The commands in the code blocks of a section, each with the lines that the reader types into it. */
function commandsIn(page: string, heading: string): string[][] {
  const section = readFileSync(join(root, page), 'utf8').split(`## ${heading}\n`)[1]!.split('\n## ')[0]!
  const blocks = [...section.matchAll(/^```\n([\s\S]*?)^```$/gm)].map(([, code]) => code).join('')
  return blocks.split(/^(?=bin\/|echo )/m).map(command => command.trim().split('\n'))
}

/** A reader who types commands into terminals. */
async function readerOf(t: TestContext, commands: string[][]) {
  const cluster = await RunningCluster.start()
  t.after(() => cluster[Symbol.asyncDispose]())
  const profile = { bootstrapServers: `${cluster.bootstrapServers}`, zookeeper: cluster.zookeeperConnect }
  const profiles = join(cluster.folder, 'clusters.json')
  writeFileSync(profiles, JSON.stringify({ local: profile }))

  const start = ([line, ...input] = commands.shift()!) => {
    const moved = line!
      .replace(':9092', `:${cluster.kafkaPort}`)
      .replace(':2181', `:${cluster.zookeeperPort}`)
      .replace(' zk ', ` zk -server ${cluster.zookeeperConnect} `)
      .replace(' kill ', ` kill --data '${cluster.folder}' `)
      .replace(' alerts list', ` alerts list --data '${cluster.folder}'`)
      .replace(/^bin/, 'exec bin')
    const child = spawn('sh', ['-c', moved], {
      cwd: root,
      env: { ...process.env, VIVARIUM_CLUSTERS: profiles },
    })
    t.after(() => child.kill('SIGKILL'))
    for (const typed of input) child.stdin.write(`${typed}\n`)
    child.stdin.end()
    const terminal = { output: '', errors: '', closed: once(child, 'close') }
    child.stdout.on('data', text => (terminal.output += text))
    child.stderr.on('data', text => (terminal.errors += text))
    return terminal
  }
  const run = async (command?: string[]) => {
    const terminal = start(command)
    assert.equal((await terminal.closed)[0], 0, terminal.output + terminal.errors)
    return terminal.output
  }
  return { cluster, start, run }
}

type Reader = Awaited<ReturnType<typeof readerOf>>

test('the README and then the tutorial can be followed on the same cluster', async t => {
  const headings = ['Write and read a record', "Use Apache's tools", 'Turn logs into alerts']
  const commands = headings.flatMap(heading => commandsIn('README.md', heading))
  const reader = await readerOf(t, commands)
  await t.test('the programs of the README run in a clone', () => runReadmePrograms(reader))
  await t.test('the commands of the README work', () => tryReadme(reader, commands))
  await reader.cluster.until('the killed server is back', () =>
    reader.cluster.output.includes('has been restarted'),
  )
  const steps = commandsIn('docs/tutorials/first-steps.md', 'Tutorial')
  commands.splice(0, commands.length, ...steps)
  await t.test('each step of the tutorial produces the documented output', () =>
    followTutorial(reader, commands),
  )
})

async function runReadmePrograms({ cluster }: Reader): Promise<void> {
  const preload = redirection({ zookeeper: cluster.zookeeperPort, kafka: cluster.kafkaPort })
  const options = { cwd: root, env: { ...process.env, NODE_OPTIONS: `--import=${preload}` } }
  for (const [name, expected] of Object.entries(readmeOutputs)) {
    // Unlike npm, `node --run` skips the setup, which must not change files while other tests run.
    const args = ['--run', 'example', '--', `readme/${name}`]
    const { stdout } = await promisify(execFile)(process.execPath, args, options)
    assert.match(stdout, expected)
  }
}

async function tryReadme({ cluster, start, run }: Reader, commands: string[][]): Promise<void> {
  assert.match(await run(), /greetings/)
  await run()
  assert.equal(await run(), 'hello, world\n')
  assert.match(await run(), /Created topic news/)
  await run()
  const consumer = start()
  await cluster.until('the record is printed', () => consumer.output.includes('first record'))
  await run()
  assert.match(await run(), /^Killed server-\d/)
  const [consumeLogs, listAlerts] = commands.splice(0, 2)
  await cluster.until('log entries are printed', async () =>
    /"server":"server-\d"/.test(await run(consumeLogs)),
  )
  await cluster.until('an alert is listed', async () =>
    /ServerDown|LeaderChanged/.test(await run(listAlerts)),
  )
  await cluster.until('a slower reader learns that the alert has ended', async () => {
    const terminal = start(listAlerts)
    await terminal.closed
    return /was resolved .* ago: /.test(terminal.errors)
  })
  assert.deepEqual(commands, [])
}

async function followTutorial({ cluster, start, run }: Reader, commands: string[][]): Promise<void> {
  const linesOf = (...terminals: { output: string }[]) =>
    terminals.flatMap(({ output }) => output.match(/.+/g) ?? [])

  await run()
  const produce = commands.shift()!
  await run(produce)
  const consumer = start()
  await cluster.until('all orders are printed', () => linesOf(consumer).length === 4)
  const partitions = new Set(linesOf(consumer).map(line => /^Partition:(\d)/.exec(line)![1]))
  assert.equal(partitions.size, 3, consumer.output)
  assert.match(consumer.output, /alice\ttea[\s\S]*alice\tcake/)

  const [consume, describe] = commands.splice(0, 2)
  const members = [start(consume), start(consume)]
  await cluster.until('both members get orders', async () => {
    await run(produce)
    return members.every(({ output }) => output !== '')
  })
  assert.match(await run(describe), /CURRENT-OFFSET +LOG-END-OFFSET +LAG/)

  assert.match(await run(), /^Killed broker-1/)
  await run([produce[0]!, 'alice:soup', 'ben:soup', 'carla:soup'])
  await cluster.until(
    'the group continues',
    () => linesOf(...members).filter(line => line === 'soup').length >= 3,
  )

  assert.match(await run(), /\[0, (1, )?2\]/)
  await run()
  const watcher = start()
  await cluster.until('the znode is printed', () => watcher.output.includes('hello'))
  await run()
  await watcher.closed
  assert.match(watcher.output, /NodeDataChanged/)
  assert.deepEqual(commands, [])
}
