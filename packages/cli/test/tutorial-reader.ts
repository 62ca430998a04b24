// Follows a page of docs/tutorials/ as its reader would, on a cluster with other ports. A code block marked
// `sh` is a command, and a block marked `text` is expected output, in which `…` stands for any text.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { fileURLToPath } from 'node:url'
import { until } from '../../test-support/src/until.ts'
import type { RunningCluster } from './running-cluster.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** This timeout only ends a test that hangs. */
const timeoutMs = 180_000

export interface Terminal {
  /** Standard output and standard error so far. */
  output: string
  readonly exitCode: Promise<number | null>
  /** Presses Ctrl-C, and waits until the command has exited. */
  interrupt(): Promise<void>
}

export class TutorialReader {
  readonly #test: TestContext
  readonly #cluster: RunningCluster
  readonly #webhookPort: number
  readonly #profilesFile: string
  readonly #blocks: { language: string; text: string }[]

  constructor(test: TestContext, cluster: RunningCluster, page: string, webhookPort: number) {
    this.#test = test
    this.#cluster = cluster
    this.#webhookPort = webhookPort
    this.#profilesFile = join(cluster.folder, 'clusters.json')
    const local = { bootstrapServers: cluster.bootstrapServers.join(), zookeeper: cluster.zookeeperConnect }
    writeFileSync(this.#profilesFile, JSON.stringify({ local }))
    const markdown = readFileSync(join(root, 'docs', 'tutorials', page), 'utf8')
    this.#blocks = [...markdown.matchAll(/^```(sh|text|json)\n(.*?)\n```$/gms)].map(([, language, text]) => ({
      language: language!,
      text: text!.replaceAll(/\b9000\b/g, `${webhookPort}`).replaceAll(':8080', `:${cluster.dashboardPort}`),
    }))
  }

  /** Takes the next code block of the page, which must be in the given language. */
  next(language: 'sh' | 'text' | 'json'): string {
    const block = this.#blocks.shift()
    assert.equal(block?.language, language, `the next block of the page is: ${block?.text}`)
    return block.text
  }

  /** Types the next command into a new terminal. */
  start(command = this.next('sh')): Terminal {
    const { folder, zookeeperConnect, bootstrapServers } = this.#cluster
    const redirected = command
      // npm would run the setup first, which must not change files while other tests run.
      .replace('npm run example --', 'exec "$NODE" examples/run.ts')
      .replace(/vivarium zk(?! settings)/, '$& -server "$ZOOKEEPER"')
      .replace(/vivarium (kill|alerts) .*/, '$& --data "$DATA"')
      .replace('127.0.0.1:9092', '"$KAFKA"')
      .replace(' data/', ' "$DATA"/')
    const env = {
      ...process.env,
      NODE: process.execPath,
      DATA: folder,
      ZOOKEEPER: zookeeperConnect,
      KAFKA: bootstrapServers.join(),
      PORT: `${this.#webhookPort}`,
      VIVARIUM_CLUSTERS: this.#profilesFile,
    }
    const child = spawn('sh', ['-c', redirected], { cwd: root, env, stdio: ['ignore', 'pipe', 'pipe'] })
    this.#test.after(() => child.kill('SIGKILL'))
    const terminal: Terminal = {
      output: '',
      exitCode: once(child, 'close').then(([code]) => code),
      async interrupt() {
        child.kill('SIGINT')
        await terminal.exitCode
      },
    }
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (terminal.output += text))
    return terminal
  }

  /** Runs the next command, which must succeed. */
  async run(command = this.next('sh')): Promise<Terminal> {
    const terminal = this.start(command)
    assert.equal(await terminal.exitCode, 0, `${command}\n${terminal.output}`)
    return terminal
  }

  /** Waits until the terminals together show the next expected output. */
  async sees(...terminals: Terminal[]): Promise<void> {
    await this.#untilShown(async () => terminals.map(({ output }) => output).join(''))
  }

  /** Repeats the next command until it prints the expected output. */
  async repeatsUntilSeen(): Promise<void> {
    const command = this.next('sh')
    await this.#untilShown(async () => {
      const terminal = this.start(command)
      await terminal.exitCode
      return terminal.output
    })
  }

  assertFinished(): void {
    assert.deepEqual(this.#blocks, [], 'these blocks of the page were not tried')
  }

  async #untilShown(read: () => Promise<string>): Promise<void> {
    const expected = this.next('text')
    let output = ''
    const isShown = async () => {
      output = await read()
      return hasLines(output, expected)
    }
    await until(isShown, () => `the page promises\n${expected}\nbut the output is\n${output}`, timeoutMs)
  }
}

/** Whether each expected line matches a different line of the output, in any order. */
function hasLines(output: string, expected: string): boolean {
  const unmatched = output.split('\n')
  for (const line of expected.split('\n')) {
    const pattern = new RegExp(`^${line.split('…').map(RegExp.escape).join('.*')}$`)
    const index = unmatched.findIndex(candidate => pattern.test(candidate))
    if (index === -1) return false
    unmatched.splice(index, 1)
  }
  return true
}
