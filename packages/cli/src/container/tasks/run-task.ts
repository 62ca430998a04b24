// The container image's `task` command, which the Jobs of the Helm chart run. A task reads the cluster's
// address and credentials from the same environment variables as the monitor.
import { spawn } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KafkaError } from '@vivarium/kafka-client'
import { connectWith } from '../../kafka-tools/client-properties.ts'
import { ToolError } from '../../tool/tool-error.ts'
import { type Container, EnvironmentError, PropertiesFile } from '../environment.ts'
import { followTlsSecret } from '../tls-secret.ts'
import { clientPropertiesOf } from '../watchers.ts'
import { finishResize } from './finish-resize.ts'
import { prepareResize } from './prepare-resize.ts'
import { provision } from './provision.ts'
import type { TaskContext } from './task.ts'

const usage = `Usage: task run COMMAND …    run a vivarium command with the cluster's address and credentials
       task prepare-resize   drain the brokers whose id is BROKER_COUNT or higher
       task finish-resize    start a rebalance if one of BROKER_COUNT brokers is new
       task provision        create the topics and users in PROVISION or PROVISION_FILE`

const retryForMs = 30_000

/** Runs a task, and returns its exit code. */
export async function runTask([name, ...args]: readonly string[], container: Container): Promise<number> {
  try {
    if (name === 'run' && args.length > 0) return await (await contextOf(container)).runCommand(args)
    if (name === 'prepare-resize' && args.length === 0) await prepareResize(await contextOf(container))
    else if (name === 'finish-resize' && args.length === 0) await finishResize(await contextOf(container))
    else if (name === 'provision' && args.length === 0) await provision(await contextOf(container))
    else throw new EnvironmentError(usage)
    return 0
  } catch (error) {
    if (!(error instanceof ToolError || error instanceof KafkaError)) throw error
    console.error(error.message)
    return 1
  }
}

async function contextOf(container: Container): Promise<TaskContext> {
  const { env } = container
  const bootstrapServers = env.BOOTSTRAP_SERVERS
  if (!bootstrapServers)
    throw new EnvironmentError(
      'BOOTSTRAP_SERVERS is not set. Fix: run the task in the container of a monitor, or set the variable',
    )
  const properties = await clientPropertiesOf(container)
  const requireKeyStore = keyStoreOnDemand(container)
  return {
    env,
    async connect() {
      requireKeyStore()
      return connectWith(properties, { bootstrapServers, clientId: 'vivarium-task', retryForMs })
    },
    async runCommand(args) {
      requireKeyStore()
      return runCommand([...args, '--bootstrap-server', bootstrapServers], properties)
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
