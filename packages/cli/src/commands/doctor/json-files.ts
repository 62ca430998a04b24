// Examines the JSON files of the monitor and the dashboard with their own readers.
import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { readConfig as readDashboardConfig } from '@vivarium/dashboard/internal/config'
import { readUsers } from '@vivarium/dashboard/internal/users'
import { alertSettingsReader } from '@vivarium/monitor/internal/alert-settings'
import { readConfig as readMonitorConfig } from '@vivarium/monitor/internal/config'
import { ConfigError, decodeJson, silentLog } from '@vivarium/platform'
import { isJsonObject, tryParseJson } from '@vivarium/platform/internal/base'
import { nodeDisk } from '@vivarium/platform/node'
import { type Finding, ok, problem } from './finding.ts'

/** Examines a monitor.json, dashboard.json, watch.json, alerts.json or users file, and the files that it names. */
export async function examineJsonFile(path: string): Promise<Finding[]> {
  const content: unknown = tryParseJson(decodeJson(await nodeDisk.readFile(path)))
  const has = (...keys: string[]) => isJsonObject(content) && keys.some(key => key in content)
  if (has('people') || basename(path) === 'people.json') return examineUsers(path)
  if (has('forMonitor')) return [...(await examineMonitor(path)), ...(await examineDashboard(path))]
  if (has('stateDirectory') || basename(path) === 'monitor.json') return examineMonitor(path)
  if (has('servers', 'bootstrapServers') || basename(path) === 'dashboard.json') return examineDashboard(path)
  return examineAlerts(path)
}

/** Examines those files in the data directory of `vivarium up` or `vivarium watch`. */
export async function examineJsonFilesIn(dataDirectory: string): Promise<Finding[]> {
  const paths = ['config/monitor.json', 'config/dashboard.json', 'watch.json']
    .map(name => join(dataDirectory, name))
    .filter(path => existsSync(path))
  return (await Promise.all(paths.map(examineJsonFile))).flat()
}

function examineMonitor(path: string): Promise<Finding[]> {
  return examine(path, 'The monitor does not start with this file', async () => {
    const { alertsFile } = await readMonitorConfig(nodeDisk, path)
    const ofAlerts = alertsFile !== undefined && existsSync(alertsFile) ? await examineAlerts(alertsFile) : []
    return [ok(path, 'all settings of the monitor are valid'), ...ofAlerts]
  })
}

function examineDashboard(path: string): Promise<Finding[]> {
  return examine(path, 'The dashboard does not start with this file', async () => {
    const { peopleFile } = await readDashboardConfig(nodeDisk, path)
    const ofUsers = peopleFile === undefined ? [] : await examineUsers(peopleFile)
    return [ok(path, 'all settings of the dashboard are valid'), ...ofUsers]
  })
}

function examineAlerts(path: string): Promise<Finding[]> {
  return examine(path, 'A running monitor keeps its previous rules and receivers', async () => {
    await alertSettingsReader(path, nodeDisk)()
    return [ok(path, 'all rules and receivers are valid')]
  })
}

function examineUsers(path: string): Promise<Finding[]> {
  const effect =
    'A running dashboard keeps its previous users with all their access, and a new one does not start'
  return examine(path, effect, async () => {
    await readUsers(nodeDisk, path, silentLog)
    return [ok(path, 'all users are valid')]
  })
}

/** Turns a reader's refusal into a finding. `effect` says what the server does with such a file. */
async function examine(path: string, effect: string, read: () => Promise<Finding[]>): Promise<Finding[]> {
  try {
    return await read()
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    // The finding's subject is the path, with which most messages begin too.
    const prefix = [`${path}: `, `${path} `].find(start => error.message.startsWith(start)) ?? ''
    const [text, fix = 'correct the file'] = error.message.slice(prefix.length).split('. Fix: ')
    return [problem(path, `${text}. ${effect}`, fix)]
  }
}
