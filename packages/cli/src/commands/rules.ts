import { runningWatches } from '../local-cluster/watches.ts'
import { monitorOptions, settingsFileOf } from '../monitoring/find-monitor.ts'
import { runMonitor } from '../monitoring/run-monitor.ts'
import { takesDuration } from '../tool/conventions.ts'
import { UsageError } from '../tool/options.ts'
import { tool } from '../tool/tool.ts'
import { runningCluster } from './up/running-cluster.ts'

const spec = {
  name: 'vivarium rules',
  about: 'Test alert rules: print the alerts that they would have raised over the recorded history.',
  words: 'test',
  findsLocalCluster: true,
  misuseExitCode: 2,
  options: {
    data: monitorOptions.data,
    hours: {
      ...takesDuration('h'),
      about: 'How far back to look; a bare number means hours.',
      default: '24',
    },
    monitor: monitorOptions.monitor,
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
  // The replay reads the monitor's history from Kafka topics, so fail early if the local cluster is not
  // running.
  if (!options.has('monitor') && (options.has('data') || runningWatches().length === 0))
    runningCluster(options)
  const config = settingsFileOf(options)
  return runMonitor([config, '--replay', hours, ...(rules === null ? [] : [rules])], io, out)
})
