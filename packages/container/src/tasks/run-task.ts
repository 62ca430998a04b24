// The container image's `task` command, which the Jobs of the Helm chart run. A task reads the cluster's
// address and credentials from the same environment variables as the monitor.
import { spawn } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectWith, ToolError, zooKeeperAccess } from '@vivarium/cli/internal'
import { KafkaError } from '@vivarium/kafka-client'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { type Container, EnvironmentError, PropertiesFile } from '../environment.ts'
import { followTlsSecret } from '../tls-secret.ts'
import { clientPropertiesOf } from '../watchers.ts'
import { finishResize } from './finish-resize.ts'
import { prepareRelease, provisionRelease, rebalanceRelease } from './hooks.ts'
import { prepareResize } from './prepare-resize.ts'
import { provision } from './provision.ts'
import { Release } from './release.ts'
import { smokeTest } from './smoke-test.ts'
import type { TaskContext } from './task.ts'

const usage = `Usage: task run COMMAND …    run a vivarium command with the cluster's address and credentials
       task prepare-release  check a change of the Helm release, create its Secrets, drain brokers, and
                             add or remove ZooKeeper servers
       task prepare-resize   drain the brokers whose id is BROKER_COUNT or higher
       task finish-resize    start a rebalance if one of BROKER_COUNT brokers is new
       task provision        set up the topics, users, ACLs and quotas in PROVISION or PROVISION_FILE
       task test             check that the servers of the Helm release work`

const retryForMs = 30_000
const zooKeeperTimeoutMs = 10_000

/** The tasks of the chart's Jobs, which set VIVARIUM_RELEASE. */
const hooks = new Map([
  ['prepare-release', prepareRelease],
  ['finish-resize', rebalanceRelease],
  ['provision', provisionRelease],
])

/** Runs a task, and returns its exit code. */
export async function runTask(
  [name = '', ...args]: readonly string[],
  container: Container,
): Promise<number> {
  try {
    if (name === 'run' && args.length > 0) return await (await contextOf(container)).runCommand(args)
    if (args.length > 0) throw new EnvironmentError(usage)
    const hook = container.env.VIVARIUM_RELEASE ? hooks.get(name) : undefined
    if (name === 'test') followTlsSecret(container)
    const context = await contextOf(container)
    if (hook !== undefined) await hook(context, new Release(container))
    else if (name === 'prepare-resize') await prepareResize(context)
    else if (name === 'finish-resize') await finishResize(context)
    else if (name === 'provision') await provision(context)
    else if (name === 'test') await smokeTest(context)
    else throw new EnvironmentError(usage)
    return 0
  } catch (error) {
    if (!(error instanceof ToolError || error instanceof KafkaError)) throw error
    console.error(error.message)
    return 1
  }
}

function bootstrapServersOf({ env }: Container): string {
  if (env.BOOTSTRAP_SERVERS) return env.BOOTSTRAP_SERVERS
  throw new EnvironmentError(
    'BOOTSTRAP_SERVERS is not set. Fix: run the task in the container of a monitor, or set the variable',
  )
}

async function contextOf(container: Container): Promise<TaskContext> {
  const { env } = container
  const properties = await clientPropertiesOf(container)
  const requireKeyStore = keyStoreOnDemand(container)
  return {
    env,
    async connect(bootstrapServers = bootstrapServersOf(container)) {
      requireKeyStore()
      return connectWith(properties, { bootstrapServers, clientId: 'vivarium-task', retryForMs })
    },
    async connectZooKeeper(addresses) {
      requireKeyStore()
      return ZooKeeper.connect(addresses, { timeoutMs: zooKeeperTimeoutMs, ...(await zooKeeperAccess()) })
    },
    async runCommand(args) {
      requireKeyStore()
      return runCommand([...args, '--bootstrap-server', bootstrapServersOf(container)], properties)
    },
    async hasPod(id) {
      if (!env.BROKER_HOST)
        throw new EnvironmentError('BROKER_HOST is not set. Fix: give a name such as broker-{id}.broker')
      return lookup(env.BROKER_HOST.replace('{id}', String(id))).then(
        () => true,
        () => false,
      )
    },
    report: console.log,
  }
}

/**
 * Returns a function that writes the TLS key store, unless an earlier call has already written it. A task may
 * run before the certificate is issued. The function then throws a ToolError, which the task handles as if
 * the cluster did not respond.
 */
function keyStoreOnDemand(container: Container): () => void {
  let isWritten = false
  return () => {
    if (isWritten) return
    try {
      followTlsSecret(container)
    } catch (error) {
      throw error instanceof EnvironmentError ? new ToolError(error.message) : error
    }
    isWritten = true
  }
}

async function runCommand(args: string[], properties: ReadonlyMap<string, string>): Promise<number> {
  const credentials = properties.size === 0 ? [] : [configOptionOf(args[0]!), writeTemporary(properties)]
  const child = spawn('vivarium', [...args, ...credentials], { stdio: 'inherit' })
  process.once('exit', () => child.kill())
  const [code] = await once(child, 'exit')
  return code ?? 1
}

/**
 * Returns the option through which a command takes its client properties file. Apache's producer and consumer
 * tools use their own options instead of `--command-config`.
 */
function configOptionOf(command: string): string {
  if (/^produce$|-producer\b/.test(command)) return '--producer.config'
  if (/^consume$|-consumer(-perf-test)?(\.sh)?$/.test(command)) return '--consumer.config'
  return '--command-config'
}

/** Writes client properties to a private file, which is deleted when the process exits. Returns its path. */
function writeTemporary(properties: ReadonlyMap<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), 'task-'))
  process.once('exit', () => rmSync(directory, { recursive: true }))
  const file = new PropertiesFile()
  for (const [key, value] of properties) file.setVerbatim(key, value)
  const path = join(directory, 'client.properties')
  writeFileSync(path, String(file))
  return path
}
