// `npm run fuzz`: feeds malformed bytes to every port and file of a ZooKeeper server, and to the network port
// of a broker. See `npm run fuzz -- --help`.
import { availableParallelism } from 'node:os'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { Command, InvalidArgumentError, Option } from 'commander'
import { targets as brokerTargets } from '../packages/broker/test/fuzz/targets.ts'
import { fuzz } from '../packages/test-support/src/fuzz/fuzz.ts'
import { targets as serverTargets } from '../packages/zookeeper-server/test/fuzz/targets.ts'

const targets = { ...serverTargets, ...brokerTargets }

interface Task {
  target: string
  seed: number
}

type Report = { inputs: number } | { error: string }

if (isMainThread) await command()
else await work(workerData as Task[])

async function work(tasks: readonly Task[]): Promise<void> {
  let replay = ''
  const fail = (error: Error) => {
    const cause = error.cause instanceof Error ? error.cause : error
    parentPort!.postMessage({ error: `${replay}\n${error.message}\n${cause.stack}` } satisfies Report)
  }
  // An uncaught error would crash a real server, so it is a failure.
  process.on('uncaughtException', fail)
  for (const { target, seed } of tasks) {
    replay = `npm run fuzz -- --target ${target} --from ${seed} --inputs 1`
    try {
      parentPort!.postMessage({ inputs: await fuzz(target, seed, { kinds: targets }) } satisfies Report)
    } catch (error) {
      fail(error as Error)
    }
  }
}

async function command(): Promise<void> {
  const { inputs, from, jobs, target } = new Command('npm run fuzz --')
    .description(
      'Sends mutated bytes to the client, quorum and election ports of real ZooKeeper servers on simulated machines, starts ' +
        'them on mutated files, and sends mutated SASL messages, requests and TLS records to brokers. Fails if a server exits, loses data, blocks for 50 ms, or allocates more than 8 times the size of its input.',
    )
    .option('--inputs <count>', 'minimum number of inputs', whole, 1_000_000)
    .option('--from <seed>', 'first seed; default: random', whole, Math.floor(Math.random() * 10 ** 8))
    .addOption(new Option('--target <name>', 'fuzz only this port or file').choices(Object.keys(targets)))
    .option('--jobs <count>', 'how many to run at the same time', whole, availableParallelism())
    .addHelpText(
      'after',
      '\nExamples:\n  npm run fuzz\n  npm run fuzz -- --target files --inputs 10000\n  npm run fuzz -- --target client --from 17 --inputs 1',
    )
    .parse()
    .opts<{ inputs: number; from: number; jobs: number; target?: string }>()
  const chosen = target === undefined ? Object.keys(targets) : [target]
  const tasks = chosen.flatMap(name => {
    const { share, inputsPerSeed } = targets[name]!
    const count = Math.ceil((inputs * (target === undefined ? share : 1)) / inputsPerSeed)
    return Array.from({ length: count }, (_, i) => ({ target: name, seed: from + i }))
  })
  const startedMs = performance.now()
  let done = 0
  let failures = 0
  const tell = () =>
    `${done} inputs, ${failures} failures, ${Math.round((performance.now() - startedMs) / 1000)} s`
  console.error(`Seeds from ${from} …`)
  const progress = setInterval(() => console.error(tell()), 10_000)
  await Promise.all(
    Array.from({ length: Math.min(jobs, tasks.length) }, async (_, job) => {
      const share = tasks.filter((_task, i) => i % jobs === job)
      await new Promise<void>((resolve, reject) => {
        const worker = new Worker(new URL(import.meta.url), {
          workerData: share,
          execArgv: process.execArgv,
        })
        worker.on('message', (report: Report) => {
          if ('inputs' in report) {
            done += report.inputs
          } else {
            failures++
            console.log(report.error)
          }
        })
        worker.once('error', reject)
        worker.once('exit', () => resolve())
      })
    }),
  )
  clearInterval(progress)
  console.error(tell())
  if (failures > 0) process.exitCode = 1
}

function whole(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Give a whole number.')
  return Number(text)
}
