// Plans the processes that `vivarium watch` runs, based on its settings file.
import { existsSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { watchedSettings } from '@vivarium/monitor/internal/settings'
import { readSettings } from '@vivarium/monitor/settings'
import { ConfigError } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { z } from 'zod'
import { ToolError } from '../../tool/tool.ts'
import { writeIfNew, writeWhole } from '../../write-whole.ts'
import { checkFiles } from '../up/check-files.ts'
import { withoutComma } from '../up/plan/brokers.ts'
import type { PlannedProcess } from '../up/plan/planned.ts'
import { overriding } from '../up/plan/settings-text.ts'

/** Validates only the settings that this command reads. The monitor and the dashboard validate the rest. */
const schema = z.looseObject({
  cluster: watchedSettings.cluster,
  store: watchedSettings.store,
  forMonitor: z.looseObject({ stateDirectory: z.string(), alertsFile: z.string().optional() }),
})

/**
 * The initial content of alerts.json. LogsNotCollected is only informational, because `vivarium watch`
 * already reports missing logs at startup.
 */
const firstAlerts = { rules: { LogsNotCollected: { severity: 'info' } }, receivers: [] }

export interface Watchers {
  /** The name of the watched cluster. */
  cluster: string
  /** The data directory. Only one `vivarium watch` process may use it at a time. */
  directory: string
  processes: PlannedProcess[]
  /** Writes the files that the processes need besides the settings, unless a process would reject its configuration. */
  prepare(): Promise<void>
}

export async function watchersIn(file: string): Promise<Watchers> {
  const { cluster, store, forMonitor } = await readSettings(
    nodeDisk,
    file,
    schema,
    'docs/guides/watch.md',
  ).catch((error: Error) => {
    throw error instanceof ConfigError ? new ToolError(error.message) : error
  })
  const directory = dirname(forMonitor.stateDirectory)
  const plan = (
    role: 'broker' | 'monitor' | 'dashboard',
    name: string,
    configFile = file,
  ): PlannedProcess => ({
    name,
    role,
    package: role,
    configFile,
    logFile: join(directory, 'logs', `${name}.log`),
    address: null,
    pages: null,
    ports: [],
  })
  const storeFile = join(directory, 'store.properties')
  const embedded =
    store?.directory === undefined
      ? null
      : { address: store.bootstrapServers[0]!, directory: store.directory, login: store.client?.sasl }
  const processes = [
    ...(embedded ? [plan('broker', 'store', storeFile)] : []),
    plan('monitor', 'monitor'),
    plan('dashboard', 'dashboard'),
  ]
  const files = new Map(embedded === null ? [] : [[storeFile, storeProperties(embedded)]])
  return {
    cluster,
    directory,
    processes,
    prepare: async () => {
      await checkFiles(processes, files)
      const { alertsFile } = forMonitor
      mkdirSync(directory, { recursive: true, mode: 0o700 })
      if (alertsFile !== undefined && !existsSync(alertsFile))
        writeWhole(alertsFile, `${JSON.stringify(firstAlerts, null, 2)}\n`, { mode: 0o600 })
      for (const [path, text] of files) writeIfNew(path, text, { mode: 0o600 })
    },
  }
}

interface Store {
  address: string
  directory: string
  /** The only user whom the broker admits. Without one, it admits everybody. */
  login: { username: string; password: string } | undefined
}

/**
 * Returns the properties of the single-node broker that stores the monitor's topics. The controller port is a
 * placeholder, because the broker never opens that listener.
 */
function storeProperties({ address, directory, login }: Store): string {
  const protocol = login === undefined ? 'PLAINTEXT' : 'SASL_PLAINTEXT'
  return overriding('', {
    'process.roles': 'broker,controller',
    'node.id': '0',
    'controller.quorum.voters': '0@127.0.0.1:1',
    'controller.listener.names': 'CONTROLLER',
    listeners: `${protocol}://${address},CONTROLLER://127.0.0.1:1`,
    'log.dirs': withoutComma(directory),
    'auto.create.topics.enable': 'false',
    'offsets.topic.replication.factor': '1',
    'offsets.topic.num.partitions': '1',
    ...(login && loginSettings(login)),
  })
}

function loginSettings({ username, password }: NonNullable<Store['login']>): Record<string, string> {
  const [name, secret] = [JSON.stringify(username), JSON.stringify(password)]
  return {
    'listener.security.protocol.map': 'SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username=${name} password=${secret} user_${username}=${secret};`,
  }
}
