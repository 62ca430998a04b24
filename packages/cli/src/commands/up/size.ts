// A data directory keeps its numbers of servers and brokers, unless an option changes them. The generated
// configuration files tell the size of the last run.
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { commandToGoOnWithout, safeReplication } from '@vivarium/kafka-protocol/internal'
import { typed } from '../../installation.ts'
import { ToolError } from '../../tool/tool-error.ts'
import { dataFlag } from './running-cluster.ts'

export interface Size {
  servers: number
  brokers: number
}

const usualSize: Size = { servers: 3, brokers: safeReplication.factor }

/** The numbers that the options give, or else those of the last run. Refuses to leave replicas behind. */
export function chosenSize(dataDirectory: string, given: { [K in keyof Size]: number | null }): Size {
  const servers = given.servers ?? lastServerCount(dataDirectory) ?? usualSize.servers
  const brokers = given.brokers ?? lastBrokerCount(dataDirectory) ?? usualSize.brokers
  const holders = brokersWithData(dataDirectory).filter(
    id => id >= brokers && holdsReplicas(dataDirectory, id),
  )
  if (holders.length === 0) return { servers, brokers }
  const data = dataFlag(dataDirectory)
  const drain = commandToGoOnWithout(holders).replace('vivarium', typed.vivarium)
  throw new ToolError(
    `${holders.map(id => `broker-${id}`).join(' and ')} would be left out, with replicas that the cluster needs. Fix: start with --brokers ${Math.max(...holders) + 1}${data}, run ${drain}, and then start with --brokers ${brokers}`,
  )
}

export function lastServerCount(dataDirectory: string): number | null {
  const file = join(dataDirectory, 'config', 'server-1.cfg')
  if (!existsSync(file)) return null
  return readFileSync(file, 'utf8').match(/^server\.\d+=/gm)?.length ?? 1
}

export function lastBrokerCount(dataDirectory: string): number | null {
  const ids = idsIn(join(dataDirectory, 'config'), /^broker-(\d+)\.properties$/)
  return ids.length === 0 ? null : Math.max(...ids) + 1
}

/** Removes the configuration files of the brokers that this run leaves out, so that the next run does so too. */
export function forgetLeftOutBrokers(dataDirectory: string, { brokers }: Size): void {
  for (let id = (lastBrokerCount(dataDirectory) ?? 0) - 1; id >= brokers; id--)
    rmSync(join(dataDirectory, 'config', `broker-${id}.properties`), { force: true })
}

/** The brokers that have run on this directory. */
export function brokersWithData(dataDirectory: string): number[] {
  return idsIn(dataDirectory, /^broker-(\d+)$/)
}

/** The folder of a replica is named after its partition. Deleted and stray logs have a further suffix. */
function holdsReplicas(dataDirectory: string, id: number): boolean {
  const entries = readdirSync(join(dataDirectory, `broker-${id}`), { withFileTypes: true })
  return entries.some(entry => entry.isDirectory() && /-\d+$/.test(entry.name))
}

function idsIn(folder: string, pattern: RegExp): number[] {
  const names = existsSync(folder) ? readdirSync(folder) : []
  return names
    .flatMap(name => pattern.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b)
}
