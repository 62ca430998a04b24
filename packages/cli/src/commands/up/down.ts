import { setTimeout as sleep } from 'node:timers/promises'
import { isWindows } from '@vivarium/platform/internal'
import { readClusterFile } from '../../local-cluster/cluster-file.ts'
import { exists, isSupervisor } from '../../local-cluster/processes.ts'
import { Progress } from '../../tool/progress.ts'
import { ToolError, tool } from '../../tool/tool.ts'
import { requestStop } from './requests.ts'
import { dataDirectoryOf, dataOption, resume, runningCluster, signal } from './running-cluster.ts'

const spec = {
  name: 'vivarium down',
  about: 'Stop the running cluster gracefully: dashboard, monitor, brokers, ensemble.',
  runsBare: true,
  findsLocalCluster: true,
  misuseExitCode: 2,
  exitCodes: { 4: 'the cluster has not stopped in time' },
  options: dataOption,
  examples: ['vivarium down', 'vivarium down --data /tmp/b', 'vivarium down && vivarium up'],
} as const

/** The supervisor kills a process that makes no progress for 60 s. */
const timeoutMs = 90_000
/** Many brokers report at once, and one line among them is enough. */
const reportEveryMs = 5_000

/** Asks the supervisor to stop the cluster, and waits while that makes progress. */
export const run = tool(spec, async (options, io, out) => {
  const { supervisorPid, processes } = runningCluster(options)
  const directory = dataDirectoryOf(options)
  // A signal also works on a full disk, but on Windows it would kill the supervisor.
  if (isWindows) requestStop(directory)
  else signal(supervisorPid, 'SIGTERM')
  resume('The supervisor', supervisorPid, io)
  for (const { name, pid } of processes) if (pid !== null) resume(name, pid, io)
  let known = ''
  let newestMs = performance.now()
  let nextReportMs = newestMs
  const waiting = new Progress(io)
  while (isSupervisor(directory, supervisorPid)) {
    const progress = readClusterFile(directory)?.stopping ?? known
    if (progress !== known) {
      known = progress
      newestMs = performance.now()
      if (newestMs >= nextReportMs) {
        nextReportMs = newestMs + reportEveryMs
        waiting.clear()
        io.stderr.write(`${progress}\n`)
      }
    }
    if (performance.now() - newestMs > timeoutMs)
      throw new ToolError(
        `Process ${supervisorPid} has made no progress shutting down for ${timeoutMs / 1000} s. See its terminal for the reason.`,
        4,
      )
    if (waiting.isLive) {
      const left = processes.filter(({ pid }) => pid !== null && exists(pid)).map(({ name }) => name)
      waiting.waitFor(`${left.join(', ') || 'the supervisor'} to stop`)
    }
    await sleep(100)
  }
  out.result({ stopped: supervisorPid }, 'Stopped.\n')
})
