import { dirname, join } from 'node:path'
import type { ClusterFile } from '../local-cluster/cluster-file.ts'
import { runMonitor } from '../run-monitor.ts'
import { UsageError } from '../tool/options.ts'
import { tool } from '../tool/tool.ts'
import { dataOption, runningCluster } from './up/running-cluster.ts'

const spec = {
  name: 'vivarium rules',
  about: 'Test alert rules: print the alerts that they would have raised over the recorded history.',
  words: 'test',
  misuseExitCode: 2,
  options: {
    ...dataOption,
    hours: { argument: '<count>', about: 'How far back to look.', default: '24' },
    monitor: { argument: '<file>', about: 'The monitor.json of a monitor that you started yourself.' },
    rules: { argument: '<file>', about: 'An alerts.json to test instead of the active one.' },
  },
  examples: [
    'vivarium rules test',
    'vivarium rules test --hours 2',
    'vivarium rules test --hours 2 --rules /tmp/alerts.json',
    'vivarium rules test --monitor /etc/vivarium/monitor.json',
  ],
} as const

/** Runs the alert rules on the recorded topics of the running cluster. */
export const run = tool(spec, async (options, io, out) => {
  const hours = options.value('hours') ?? '24'
  if (options.words.join() !== 'test') throw new UsageError('The only action is test')
  if (!(Number(hours) > 0)) throw new UsageError(`--hours takes a number above 0, not ${hours}`)
  const rules = options.value('rules')
  const config = options.value('monitor') ?? configOf(runningCluster(options))
  return runMonitor([config, '--replay', hours, ...(rules === null ? [] : [rules])], io, out)
})

/** The log of a process is in <data directory>/logs, and its configuration beside it. */
function configOf({ processes }: ClusterFile): string {
  return join(dirname(dirname(processes[0]!.logFile)), 'config', 'monitor.json')
}
