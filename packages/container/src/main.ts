// The entry point of the container image. It writes a server's configuration from environment variables, and
// runs the server in this process. If the container is given a command that is not a server, such as
// `bash -c …`, that command replaces this process.
import { setDefaultResultOrder } from 'node:dns'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { delimiter, dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { bypassProxy, guardAgainstLostWakeups } from '@vivarium/platform/internal'
import { directoryMode } from '@vivarium/platform/internal/base'
import { type Container, dataFolder, EnvironmentError } from './environment.ts'
import { roleOf, roles } from './roles.ts'
import { followTlsSecret } from './tls-secret.ts'

// The first process of a container (PID 1) ignores signals for which it has no handler, so install handlers
// that exit. Once the server can shut down gracefully, it replaces these handlers with its own.
for (const signal of ['SIGINT', 'SIGTERM']) {
  // An interrupted task has not done its work, so its Kubernetes Job must not count as complete.
  const stop = () => process.exit(process.argv[2] === 'task' ? 1 : 0)
  process.once(signal, stop)
  process.on('newListener', handled => {
    if (handled === signal) process.nextTick(() => process.off(signal, stop))
  })
}

// In Docker, `localhost` resolves to ::1 first, but clients without an IPv6 network try only 127.0.0.1. So a
// listener with a host name must bind the IPv4 address, as a Java server's listener does.
setDefaultResultOrder('ipv4first')

const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : null)
const mountPoints = (read('/proc/self/mounts') ?? '').split('\n').map(line => line.split(' ')[1] ?? '/')
const container: Container = {
  env: process.env,
  hostname: hostname(),
  isOnVolume: path => mountPoints.some(point => `${path}/`.startsWith(`${point}/`)),
  exists: existsSync,
  read,
}

/**
 * Returns the server role that the command line names, or undefined if the command line is empty. If the
 * command line holds some other command, this function runs that command and never returns.
 */
async function roleOrRun([command, ...args]: string[]): Promise<string | undefined> {
  if (command === undefined || Object.hasOwn(roles, command)) return command
  if (command === 'task') process.exit(await (await import('./tasks/run-task.ts')).runTask(args, container))
  const name = command.replace(/^.*\/|\.sh$/g, '')
  if (name === 'zkServer' && args.join() === 'start-foreground') return 'zookeeper'
  if (name === 'zkServer' || name === 'cub') {
    const { cub, serverStatus } = await import('./health-checks.ts')
    bypassProxy()
    try {
      if (name === 'cub') await cub(args)
      else if (args[0] === 'status') console.log(await serverStatus(container))
      else throw new Error('Usage: zkServer.sh status | start-foreground')
    } catch (error) {
      console.error((error as Error).message)
      process.exit(1)
    }
    process.exit(0)
  }
  const folders = command.includes('/') ? ['.'] : (process.env.PATH ?? '').split(delimiter)
  const program = folders.map(folder => resolve(folder, command)).find(path => existsSync(path))
  // Unlike execve, env reports a file that cannot be run.
  return program === undefined
    ? command
    : process.execve!('/usr/bin/env', ['env', program, ...args], process.env)
}

/** Writes the configuration, and returns the arguments of the server. */
async function prepare(): Promise<[main: string, configFile: string]> {
  // Write the TLS key store now, except for the command `task`. A task may start before the certificate is
  // issued, so it writes the key store only when it connects to the cluster.
  if (process.argv[2] !== 'task') followTlsSecret(container)
  const role = roleOf(await roleOrRun(process.argv.slice(2)), container)
  if (role === 'broker' && container.env.VIVARIUM_RACK_NODE_LABEL)
    process.env.KAFKA_BROKER_RACK = await (await import('./node-label.ts')).readRackOfNode(container)
  const plan = await (await roles[role].load())(container)
  for (const note of plan.notes) console.log(note)
  for (const [path, newPath] of plan.moves ?? []) {
    mkdirSync(dirname(newPath), { recursive: true, mode: directoryMode })
    renameSync(path, newPath)
  }
  for (const [path, text] of plan.files) {
    mkdirSync(dirname(path), { recursive: true, mode: directoryMode })
    writeFileSync(path, text, { mode: 0o600 })
  }
  if ('clusterId' in plan && typeof plan.clusterId === 'string') {
    const { run } = await import('@vivarium/cli/internal/kafka-storage')
    const { stdin, stdout, stderr } = process
    const code = await run(
      ['format', '--ignore-formatted', `--cluster-id=${plan.clusterId}`, '--config', plan.configFile],
      { stdin, stdout, stderr, isTty: false },
    )
    if (code !== 0) process.exit(code)
  }
  const name = role === 'zookeeper' ? 'zookeeper-server' : role
  return [import.meta.resolve(`@vivarium/${name}/main`), plan.configFile]
}

guardAgainstLostWakeups()
const [main, configFile] = await prepare().catch((error: NodeJS.ErrnoException) => {
  if (error instanceof EnvironmentError) console.error(error.message)
  else if (error.code === 'EACCES' || error.code === 'EROFS')
    console.error(`${error.path} cannot be written. Fix: let user ${process.getuid?.()} write to that volume`)
  else throw error
  process.exit(2)
})
process.env.VIVARIUM_LOG_SPOOL ??= join(dataFolder(container), 'log-spool')
process.argv = [process.execPath, fileURLToPath(main), configFile]
await import(main)
