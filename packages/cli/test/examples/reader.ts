import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster, readTopics } from '@vivarium/kafka-client'
import { freeBasePort } from '../../../test-support/src/free-ports.ts'
import { until } from '../../../test-support/src/until.ts'

/** This timeout serves only to end a test that hangs. */
const timeoutMs = 300_000

/** A clone or an installation, with its running cluster. */
export interface Place {
  cwd: string
  readmes: string
  data: string
  zookeeperPort: number
  kafkaPort: number
  adapt(command: string): string
}

export class Terminal {
  output = ''
  /** Undefined while the command runs. */
  exitCode: number | null | undefined
  readonly #command: string
  readonly #pid: number

  constructor(command: string, cwd: string, env: NodeJS.ProcessEnv) {
    // Some examples start further processes, so each command gets a process group.
    const child = spawn('sh', ['-c', command], { cwd, env, detached: true })
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (this.output += text))
    child.once('close', code => (this.exitCode = code))
    this.#command = command
    this.#pid = child.pid!
  }

  /** Waits until the command has printed a match, and fails if it exits first. */
  shows(pattern: RegExp): Promise<RegExpExecArray> {
    const problem = () => `${this.#command} has not printed ${pattern}:\n${this.output}`
    const probe = () => {
      const match = pattern.exec(this.output)
      if (match === null) assert.equal(this.exitCode, undefined, problem())
      return match
    }
    return until(probe, problem, timeoutMs)
  }

  /** Returns the latest PID that the examples' supervisor has printed for a process. */
  pidOf(name: string): number {
    return Number([...this.output.matchAll(new RegExp(`${name} +started with PID (\\d+)`, 'g'))].at(-1)![1])
  }

  async exited(): Promise<void> {
    await until(
      () => this.exitCode !== undefined,
      () => `${this.#command} does not exit:\n${this.output}`,
      timeoutMs,
    )
  }

  /** By default, acts like Ctrl-C. */
  async interrupt(signal = 'SIGINT'): Promise<void> {
    if (this.exitCode === undefined) process.kill(-this.#pid, signal)
    await this.exited()
  }
}

/** Repeats assertions until they hold: an application needs a moment to compute its results. */
export async function eventually(check: () => unknown): Promise<void> {
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(1_000))
    try {
      return void (await check())
    } catch (error) {
      if (performance.now() > deadlineMs) throw error
    }
}

export type Reader = Awaited<ReturnType<typeof readerOf>>

/** A reader who types the commands of one README, in their order. The example itself runs in `app`. */
export async function readerOf(t: TestContext, example: string, place: Place) {
  const readme = readFileSync(join(place.readmes, example, 'README.md'), 'utf8')
  const blocks = [...readme.matchAll(/^```(\w*)\n([\s\S]*?)^```$/gm)].map(([, language, code]) =>
    language === '' ? code : '',
  )
  const commands = blocks
    .join('')
    .match(/.+/g)!
    .map(line => line.replace(/ +# .*/, ''))
  assert.equal(commands.shift(), 'npm start')
  const usualPort = Number(/open http:\S+:(\d+)/.exec(readme)?.[1])
  const port = await freeBasePort()
  const addresses = (first: number) => [0, 1, 2].map(i => `127.0.0.1:${first + i}`).join()
  const local = { bootstrapServers: addresses(place.kafkaPort), zookeeper: addresses(place.zookeeperPort) }
  const env = {
    ...process.env,
    KAFKA: local.bootstrapServers,
    ZOOKEEPER: local.zookeeper,
    PORT: `${port}`,
    EXAMPLE_DATA: join(place.data, 'examples'),
    VIVARIUM_CLUSTERS: join(place.data, 'clusters.json'),
  }
  writeFileSync(env.VIVARIUM_CLUSTERS, JSON.stringify({ local }))
  const cluster = new Cluster({ bootstrapServers: local.bootstrapServers, logger: false })
  t.after(() => cluster.close())

  function start(command = commands.shift()!): Terminal {
    const moved = command
      .replace(/(?<=127\.0\.0\.1:)\d+/g, usual => `${port + Number(usual) - usualPort}`)
      .replace(/zkCli\.sh|vivarium zk/, `$& -server ${local.zookeeper}`)
    const terminal = new Terminal(place.adapt(moved), place.cwd, env)
    t.after(() => terminal.interrupt('SIGKILL'))
    return terminal
  }

  /** Runs a command, which must succeed, and returns its output. */
  async function run(command = commands.shift()!): Promise<string> {
    const terminal = start(command)
    await terminal.exited()
    assert.equal(terminal.exitCode, 0, `${command}\n${terminal.output}`)
    return terminal.output
  }

  const app = start()
  return {
    app,
    commands,
    folder: env.EXAMPLE_DATA,
    start,
    run,
    runUntil: (pattern: RegExp, command = commands.shift()!) =>
      eventually(async () => assert.match(await run(command), pattern)),
    /** Runs the next command, a `kill`, for each of these processes. */
    async signal(...names: string[]): Promise<void> {
      const command = commands.shift()!
      for (const name of names) await run(command.replace('PID', `${app.pidOf(name)}`))
    },
    /** Freezes the generator of the traffic, so that the results can catch up with their input. */
    freeze: (name: string) => process.kill(app.pidOf(name), 'SIGSTOP'),
    /** Returns the data of the example's page, which must render too. */
    async page<Data>(query = '', url = `http://127.0.0.1:${port}`): Promise<Data> {
      assert.match(await (await fetch(`${url}/content`)).text(), /<table/)
      return (await (await fetch(`${url}/data?q=${query}`)).json()) as Data
    },
    /** Returns the committed JSON records of a topic, each with its key and timestamp. */
    async read<Value>(topic: string) {
      const all: (Value & { key: string; timestampMs: number })[] = []
      for await (const records of readTopics(cluster, [{ topic }], { untilEnd: true, isReadCommitted: true }))
        for (const { key, value, timestampMs } of records)
          all.push({ ...JSON.parse(`${value}`), key: `${key}`, timestampMs })
      return all
    },
  }
}
