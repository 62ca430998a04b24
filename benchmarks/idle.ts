import { execFileSync } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { startCluster } from './local-cluster.ts'
import { type Figure, type Figures, less, type Options } from './results.ts'
import { cpuSecondsOf, memoryMbOf } from './servers.ts'

export const method = `All processes of \`npm start\` without a client or a browser, from a minute after the start. The monitor keeps probing the servers and
publishing their metrics, and the brokers keep exchanging heartbeats.`

const settleSeconds = 60
const secondsPerRound = 10

export async function measure({ rounds }: Options): Promise<Figures> {
  await using stack = new AsyncDisposableStack()
  const { pid } = await startCluster(stack)
  await delay(settleSeconds * 1000)
  const children = execFileSync('pgrep', ['-P', String(pid)], { encoding: 'utf8' })
  const pids = [pid, ...children.trim().split('\n').map(Number)]
  const sum = (of: (pid: number) => number) => pids.reduce((total, one) => total + of(one), 0)
  const cpuSeconds = () => sum(one => cpuSecondsOf(`/proc/${one}`))
  const ours: Figure[] = []
  for (let round = 0; round < rounds; round++) {
    const before = cpuSeconds()
    await delay(secondsPerRound * 1000)
    ours.push(
      less('`npm start`: CPU', '% of a core', (100 * (cpuSeconds() - before)) / secondsPerRound),
      less('`npm start`: memory (PSS)', 'MB', sum(memoryMbOf)),
    )
  }
  return { ours }
}
