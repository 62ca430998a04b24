import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { freeBasePort } from '../packages/test-support/src/free-ports.ts'
import { ownRoot } from './sides.ts'

/** Runs `vivarium up` of the clone in `root` on free ports until `stack` is disposed of. */
export async function startCluster(
  stack: AsyncDisposableStack,
  root = ownRoot,
): Promise<{ bootstrapServers: string; origin: string; pid: number }> {
  const data = stack.adopt(mkdtempSync(join(tmpdir(), 'bench-')), path => rmSync(path, { recursive: true }))
  const port = await freeBasePort()
  const options = { data, 'zookeeper-port': port, 'kafka-port': port + 10, 'dashboard-port': port + 20 }
  const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)])
  const vivarium = join(root, 'bin', 'vivarium')
  const child = spawn(vivarium, ['up', ...args], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(child, 'exit')
  stack.defer(async () => {
    child.kill('SIGINT')
    await ended
  })
  await new Promise<void>((resolve, reject) => {
    const lines = createInterface({ input: child.stdout })
    lines.on('line', line => line.includes('Ready after') && resolve())
    lines.on('close', () => reject(new Error('vivarium up ended before it was ready')))
  })
  return {
    bootstrapServers: `127.0.0.1:${port + 10}`,
    origin: `http://127.0.0.1:${port + 20}`,
    pid: child.pid!,
  }
}
