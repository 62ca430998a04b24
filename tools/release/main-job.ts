import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { freeBasePort } from '../../packages/test-support/src/free-ports.ts'
import type { Ports } from '../examples.ts'

/** How to call `vivarium`. */
export interface Installation {
  /** The program with the arguments that come before the command. */
  readonly command: readonly [string, ...string[]]
  readonly folder: string
  readonly env?: NodeJS.ProcessEnv
}

const commandTimeoutMs = 60_000

/**
 * A smoke test of an installation: starts a cluster, writes and reads a record, looks at znodes and the
 * dashboard, and stops. `meanwhile` runs beside the cluster.
 */
export async function runMainJob(
  { command, folder, env = process.env }: Installation,
  meanwhile: (ports: Ports) => void = () => {},
): Promise<void> {
  const [program, ...first] = command
  // The cluster derives further ports from these three, which must be leased, too.
  const base = await freeBasePort()
  const [zookeeper, kafka, dashboard] = [base, base + 10, base + 20]
  const run = (args: readonly string[], input = '') =>
    execFileSync(program, [...first, ...args], {
      cwd: folder,
      env,
      input,
      encoding: 'utf8',
      timeout: commandTimeoutMs,
      stdio: 'pipe',
    })
  const ports = ['--zookeeper-port', zookeeper, '--kafka-port', kafka, '--dashboard-port', dashboard].map(
    String,
  )
  const cluster = spawn(program, [...first, 'up', '--servers', '1', '--brokers', '1', ...ports], {
    cwd: folder,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const ended = once(cluster, 'exit')
  try {
    await untilReady(cluster)
    const broker = ['--bootstrap-server', `127.0.0.1:${kafka}`]
    run(['kafka-topics', '--create', '--topic', 'orders', ...broker])
    const codec = ['--compression-codec', 'snappy']
    run(['kafka-console-producer', '--topic', 'orders', ...codec, ...broker], 'first order\n')
    const reading = ['--topic', 'orders', '--from-beginning', '--max-messages', '1']
    assert.match(run(['kafka-console-consumer', ...reading, ...broker]), /^first order$/m)
    assert.match(
      run(['zk-cli', '-server', `127.0.0.1:${zookeeper}`, 'ls', '/brokers']),
      /\[generations, ids, seqid, topics\]/,
    )
    const page = await fetch(`http://127.0.0.1:${dashboard}/`)
    assert.match(await page.text(), /<script type="module"/)
    meanwhile({ zookeeper, kafka })
    run(['down'])
    const [code] = await ended
    assert.equal(code, 0)
  } finally {
    if (cluster.exitCode === null) cluster.kill('SIGTERM')
    await ended
  }
}

async function untilReady(cluster: ReturnType<typeof spawn>): Promise<void> {
  let output = ''
  await new Promise<void>((resolve, reject) => {
    for (const stream of [cluster.stdout!, cluster.stderr!])
      stream.on('data', (chunk: Buffer) => {
        output += chunk
        if (/Ready after/.test(output)) resolve()
        if (/Not ready after|not running|exited \(/.test(output)) reject(new Error(output))
      })
    cluster.once('error', reject)
    cluster.once('exit', () => reject(new Error(`the cluster exited:\n${output}`)))
  })
}
