// Runs every command in the README of every example as it is printed, on a cluster with other ports.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../test-support/src/free-ports.ts'
import { until } from '../../test-support/src/until.ts'
import { RunningCluster } from './running-cluster.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
/** This timeout serves only to end a test that hangs. */
const timeoutMs = 120_000

let cluster: RunningCluster
before(async () => {
  cluster = await RunningCluster.start()
  const local = { bootstrapServers: `${cluster.bootstrapServers}`, zookeeper: cluster.zookeeperConnect }
  writeFileSync(join(cluster.folder, 'clusters.json'), JSON.stringify({ local }))
})
after(() => cluster?.[Symbol.asyncDispose]())

interface Terminal {
  output: string
  /** Undefined while the command runs. */
  exitCode?: number | null
  /** Waits until the command has printed a match, and fails if it exits first. */
  shows(pattern: RegExp): Promise<RegExpExecArray>
}

/** A reader who types the commands of one README, in their order. */
async function readerOf(t: TestContext, example: string) {
  const readme = readFileSync(join(root, 'examples', example, 'README.md'), 'utf8')
  const blocks = [...readme.matchAll(/^```\n([\s\S]*?)^```$/gm)].map(([, code]) => code).join('')
  const commands = blocks.match(/.+/g)!.map(line => line.replace(/ +# .*/, ''))
  assert.equal(commands.shift(), 'npm start')
  const port = await freePort()
  const env = {
    ...process.env,
    KAFKA: `${cluster.bootstrapServers}`,
    ZOOKEEPER: cluster.zookeeperConnect,
    PORT: `${port}`,
    VIVARIUM_CLUSTERS: join(cluster.folder, 'clusters.json'),
    // The examples keep their state in the temporary directory.
    TMPDIR: cluster.folder,
  }

  const start = (command = commands.shift()!): Terminal => {
    const moved = command
      // npm would run the setup first, which must not change files during the tests.
      .replace(/^npm run example --/, `'${process.execPath}' --conditions=source examples/run.ts`)
      .replace(/^npx node/, `'${process.execPath}'`)
      .replace(/:809\d/, `:${port}`)
      .replace(':9092', `:${cluster.kafkaPort}`)
      .replace('zkCli.sh', `zkCli.sh -server ${cluster.zookeeperConnect}`)
    // Some examples start further processes, so each command gets a process group.
    const child = spawn('sh', ['-c', moved], { cwd: root, env, detached: true })
    const terminal: Terminal = {
      output: '',
      shows: pattern =>
        until(
          () => {
            const match = pattern.exec(terminal.output)
            if (match === null) assert.equal(terminal.exitCode, undefined, `${command}\n${terminal.output}`)
            return match
          },
          () => `${command} has not printed ${pattern}:\n${terminal.output}`,
          timeoutMs,
        ),
    }
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (terminal.output += text))
    child.once('close', code => (terminal.exitCode = code))
    t.after(() => terminal.exitCode === undefined && process.kill(-child.pid!, 'SIGKILL'))
    return terminal
  }

  const run = async (command = commands.shift()!): Promise<Terminal> => {
    const terminal = start(command)
    await until(() => terminal.exitCode !== undefined, `${command} exits`, timeoutMs)
    return terminal
  }

  /**
   * Repeats a command until it succeeds and prints a match: an application needs a moment to compute its
   * first results.
   */
  const runUntil = async (pattern: RegExp, command = commands.shift()!): Promise<void> => {
    let last: Terminal | undefined
    await until(
      async () => {
        last = await run(command)
        return last.exitCode === 0 && pattern.test(last.output)
      },
      () => `${command} has not printed ${pattern}:\n${last?.output}`,
      timeoutMs,
    )
  }
  return { commands, start, run, runUntil }
}

type Reader = Awaited<ReturnType<typeof readerOf>>

/**
 * Starts the example twice, as a reader does to share its work, and returns the address that the second
 * instance prints.
 */
async function startTwice({ commands, start }: Reader): Promise<string> {
  const command = commands.shift()!
  await start(command).shows(/http:\S+/)
  const [url] = await start(command).shows(/http:\S+/)
  return url
}

const tours: Record<string, (reader: Reader) => Promise<void>> = {
  async jobs({ start, runUntil }) {
    const painters = start()
    await painters.shows(/\.jpg drawn by painter/)
    await runUntil(/LAG[\s\S]*pictures/)
    await runUntil(/CONSUMER-ID[\s\S]*pictures/)
    const known = new Set(painters.output.match(/(?<=by painter )\d+/g))
    const another = start()
    // With --last, the command exits at the end of the topic, which is empty until a picture has failed often
    // enough.
    await runUntil(/\.txt: .*is not a picture/)
    await painters.shows(new RegExp(`by painter (?!(${[...known].join('|')})\\b)`))
    assert.equal(another.exitCode, undefined, another.output)
  },

  async 'log-aggregation'(reader) {
    const secondUrl = await startTwice(reader)
    await reader.runUntil(/timeout while calling billing/)
    await reader.runUntil(/"value": ?\d+/)
    await reader.start().shows(/"level":"(warn|error)"/)
    await reader.runUntil(/timeout while calling billing/, `curl ${secondUrl}`)
  },

  async microservices({ commands, start, run }) {
    const services = start()
    await services.shows(/has sold 2 tea for 8/)
    const changed = await run()
    assert.equal(changed.exitCode, 0, changed.output)
    await services.shows(/has sold 2 tea for 10/)
    const kill = commands.shift()!
    for (const service of [/shop (\d+) is at/, /prices (\d+) is at/, /billing (\d+) is elected/]) {
      const [, pid] = await services.shows(service)
      assert.equal((await run(kill.replace('PID', pid!))).exitCode, 0)
    }
    services.output = ''
    await services.shows(/is elected[\s\S]*has sold 2 tea for 10[\s\S]*has written \d+ invoices/)
  },

  async 'real-time-analysis'(reader) {
    const secondUrl = await startTwice(reader)
    await reader.runUntil(/Clicks, live/, 'curl http://127.0.0.1:8091')
    await reader.runUntil(/\/product/, `curl ${secondUrl}/tables/funnel`)
  },

  async recommendation(reader) {
    const secondUrl = await startTwice(reader)
    await reader.runUntil(/honey/)
    await reader.runUntil(/honey/, `curl ${secondUrl}`)
  },
}

for (const readme of globSync('*/README.md', { cwd: join(root, 'examples') })) {
  const example = dirname(readme)
  test(`every command in the README of the example ${example} works as documented`, async t => {
    assert.ok(Object.hasOwn(tours, example), `add the steps of ${example} to this test`)
    const reader = await readerOf(t, example)
    await tours[example]!(reader)
    assert.deepEqual(reader.commands, [], 'these commands were not tried')
  })
}
