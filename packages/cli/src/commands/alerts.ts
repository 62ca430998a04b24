import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { runMonitor } from '../run-monitor.ts'
import { UsageError } from '../tool/options.ts'
import { ToolError, tool } from '../tool/tool.ts'
import { dataDirectoryOf, dataOption } from './up/running-cluster.ts'

const spec = {
  name: 'vivarium alerts',
  about: 'Send a test alert and its resolution to each receiver, and print which have accepted them.',
  words: 'test',
  misuseExitCode: 2,
  options: {
    ...dataOption,
    monitor: { argument: '<file>', about: 'The monitor.json of a monitor that you started yourself.' },
    alerts: { argument: '<file>', about: 'An alerts.json to test instead of the active one.' },
  },
  examples: [
    'vivarium alerts test',
    'vivarium alerts test --alerts /tmp/alerts.json',
    'vivarium alerts test --monitor /etc/vivarium/monitor.json',
  ],
  notes:
    'Secrets and proxies come from the environment of this command. Exits with 1 if a receiver fails, or if there is none.',
} as const

/** Tests the alert receivers. The cluster need not be running. */
export const run = tool(spec, async (options, io, out) => {
  if (options.words.join() !== 'test') throw new UsageError('The only action is test')
  const config = options.value('monitor') ?? join(dataDirectoryOf(options), 'config', 'monitor.json')
  if (!existsSync(config))
    throw new ToolError(
      `There is no ${config}. Fix: start the cluster once, or pass a monitor.json with --monitor`,
    )
  const alerts = options.value('alerts')
  return runMonitor([config, '--test-alerts', ...(alerts === null ? [] : [alerts])], io, out)
})
