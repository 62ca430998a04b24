import { UsageError } from '../../tool/options.ts'
import { ToolError, tool } from '../../tool/tool.ts'
import {
  dataDirectoryOf,
  dataOption,
  processNamed,
  resume,
  runningCluster,
  serverTls,
  signal,
} from './running-cluster.ts'

const spec = {
  name: 'vivarium kill',
  about: 'Kill one process of the running cluster (kill -9). The supervisor restarts it after a few seconds.',
  words: '<process>',
  misuseExitCode: 2,
  exitCodes: { 3: 'the cluster or the process is not running' },
  options: dataOption,
  examples: ['vivarium kill leader', 'vivarium kill broker-1', 'vivarium kill monitor'],
  notes: '`vivarium status` lists the names of the processes. `leader` is the leader of the ensemble.',
} as const

/** Kills one process of the running cluster with SIGKILL. */
export const run = tool(spec, async (options, io, out) => {
  const [name, ...more] = options.words
  if (name === undefined || more.length > 0) throw new UsageError('Specify one process, for example leader')
  const cluster = runningCluster(options)
  const tls = await serverTls(cluster, dataDirectoryOf(options))
  const { name: victim, pid } = await processNamed(name, cluster, tls)
  if (pid === null) throw new ToolError(`${victim} is not running.`, 3)
  signal(pid, 'SIGKILL')
  // Resume the supervisor if it is suspended, because otherwise it could not restart the killed process.
  resume('The supervisor', cluster.supervisorPid, io)
  out.result({ name: victim, pid }, `Killed ${victim} (process ${pid}).\n`)
})
