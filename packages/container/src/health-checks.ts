// The commands with which Compose files check the other images: `zkServer.sh status` and Confluent's `cub`.

import { parseArgs } from 'node:util'
import {
  clientPortLine,
  clientPortOf,
  clientProperties,
  clientSecurity,
  metadataOf,
  serverMode,
  zooKeeperAccess,
} from '@vivarium/cli/internal'
import { Cluster } from '@vivarium/kafka-client'
import { parseProperties, sleep } from '@vivarium/platform'
import { askHttp } from '@vivarium/platform/internal'
import { nullOnFailure, reportIfBug } from '@vivarium/platform/internal/base'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { type Container, EnvironmentError } from './environment.ts'

const attemptMs = 5_000
const backoffMs = 500

/**
 * Returns the lines of `zkServer.sh status` for this container's server. Rejects unless it serves clients.
 */
export async function serverStatus(container: Container): Promise<string> {
  const { files, configFile } = (await import('./zookeeper.ts')).planZooKeeper(container)
  const settings = parseProperties(files.get(configFile)!, configFile)
  const id = [...files].find(([path]) => path.endsWith('myid'))![1].trim()
  const clientPort = clientPortOf(settings, id, path => container.read(path))
  if (clientPort === null || clientPort.isSecure)
    throw new EnvironmentError(
      'The server has no client port without TLS. Fix: check it with curl --fail localhost:8080/ready',
    )
  const mode = await serverMode(clientPort, null).catch(nullOnFailure)
  if (mode === null) throw new Error('Error contacting service. It is probably not running.')
  return `${clientPortLine(clientPort)}\nMode: ${mode}`
}

const cubUsage = `Usage: cub zk-ready CONNECT_STRING SECONDS
       cub kafka-ready (-b BROKERS | -z CONNECT_STRING) [-c CLIENT_PROPERTIES] COUNT SECONDS
       cub sr-ready HOST PORT SECONDS`

/** Waits until a service is ready. Rejects with the last problem when the time is up. */
export async function cub(args: readonly string[]): Promise<void> {
  const { check, seconds } = readCub(args)
  const deadlineMs = nodeClock.monotonicMs() + seconds * 1000
  for (;;) {
    try {
      return await check()
    } catch (error) {
      reportIfBug(error)
      if (nodeClock.monotonicMs() + backoffMs > deadlineMs)
        throw new Error(`Not ready after ${seconds} s: ${(error as Error).message}`)
    }
    await sleep(nodeClock, backoffMs)
  }
}

function readCub(args: readonly string[]): { check(): Promise<void>; seconds: number } {
  const { positionals, values } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      bootstrap_broker_list: { type: 'string', short: 'b' },
      zookeeper_connect: { type: 'string', short: 'z' },
      config: { type: 'string', short: 'c' },
    },
  })
  const [action, ...words] = positionals
  const seconds = Number(words.pop())
  const [first = '', second] = words
  const { bootstrap_broker_list: brokers, zookeeper_connect: connect, config = null } = values
  const atLeast = (found: number) => {
    if (found < Number(first)) throw new Error(`expected ${first} brokers, but found only ${found}`)
  }
  if (seconds >= 0) {
    if (action === 'zk-ready' && words.length === 1)
      return { seconds, check: () => withSession(first, async () => {}) }
    if (action === 'sr-ready' && words.length === 2)
      return { seconds, check: () => askRegistry(`${first}:${second}`) }
    if (action === 'kafka-ready' && /^\d+$/.test(words.join())) {
      if (brokers !== undefined)
        return { seconds, check: async () => atLeast(await countBrokers(brokers, config)) }
      if (connect !== undefined)
        return {
          seconds,
          check: () =>
            withSession(connect, async zk => atLeast((await zk.getChildren('/brokers/ids')).children.length)),
        }
    }
  }
  throw new EnvironmentError(cubUsage)
}

async function withSession(connect: string, use: (zk: ZooKeeper) => Promise<void>): Promise<void> {
  const machine = { network: nodeNetwork, clock: nodeClock, random: nodeRandom }
  const zk = new ZooKeeper({ connect, ...(await zooKeeperAccess()), ...machine })
  try {
    await zk.connected(attemptMs)
    await use(zk)
  } finally {
    await zk.close()
  }
}

async function countBrokers(bootstrapServers: string, config: string | null): Promise<number> {
  const security = await clientSecurity(await clientProperties(config))
  const options = { clientId: 'cub', requestTimeoutMs: attemptMs, retryForMs: 0 }
  await using cluster = new Cluster({ bootstrapServers, ...options, ...security })
  return (await metadataOf(cluster, [])).brokers.length
}

async function askRegistry(address: string): Promise<void> {
  const response = await askHttp(`http://${address}/config`, { timeoutMs: attemptMs })
  // A registry listens only after it has read all schemas, so one that demands a login is ready too.
  const asksForLogin = response.status === 401 && response.body.includes('error_code')
  if (!asksForLogin && !response.body.includes('compatibilityLevel'))
    throw new Error(`${address} responds with status ${response.status}, and not as a schema registry`)
}
