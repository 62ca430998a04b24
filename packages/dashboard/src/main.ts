import { background, ConfigError, createLog, kafkaLayout } from '@vivarium/platform'
import { bypassProxy } from '@vivarium/platform/internal'
import { fileSink, nodeClock, nodeDisk, nodeNetwork, nodeRandom, stopOnSignal } from '@vivarium/platform/node'
import { readConfig } from './server/config.ts'
import { Dashboard } from './server/dashboard.ts'

const [configFile, ...rest] = process.argv.slice(2)
if (configFile === undefined || rest.length > 0) {
  console.error('usage: dashboard dashboard.json')
  process.exit(2)
}

const log = createLog({
  layout: kafkaLayout(),
  sink: fileSink('-'),
  wallMs: nodeClock.wallMs,
  name: 'Dashboard',
})

function die(error: Error): never {
  log.error(error.message, error instanceof ConfigError ? undefined : error)
  process.exit(1)
}
process.on('uncaughtException', die)

async function main(): Promise<void> {
  bypassProxy()
  const world = { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log }
  const dashboard = new Dashboard(await readConfig(nodeDisk, configFile!), world)
  stopOnSignal(() => dashboard.stop(), die)
  await dashboard.start()
}

background(main(), die)
