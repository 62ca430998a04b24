// The entry point of the container image: writes a server's configuration from the environment, and runs the server in this process.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Container, EnvironmentError } from './environment.ts'
import { roleOf, roles } from './roles.ts'

// The first process of a container ignores signals that it does not handle. The server takes over once it can shut down gracefully.
for (const signal of ['SIGINT', 'SIGTERM']) {
  const stop = () => process.exit(0)
  process.once(signal, stop)
  process.on('newListener', handled => {
    if (handled === signal) process.nextTick(() => process.off(signal, stop))
  })
}

const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : null)
const mountPoints = (read('/proc/self/mounts') ?? '').split('\n').map(line => line.split(' ')[1] ?? '/')
const container: Container = {
  env: process.env,
  hostname: hostname(),
  isOnVolume: path => mountPoints.some(point => `${path}/`.startsWith(`${point}/`)),
  exists: existsSync,
  read,
}

/** Writes the configuration, and returns the arguments of the server. */
async function prepare(): Promise<[main: string, configFile: string]> {
  const role = roleOf(process.argv[2], container)
  const plan = (await roles[role].load())(container)
  for (const note of plan.notes) console.log(note)
  for (const [path, text] of plan.files) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text, { mode: 0o600 })
  }
  if ('clusterId' in plan && typeof plan.clusterId === 'string') {
    const { run } = await import('../commands/kafka-storage.ts')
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

const [main, configFile] = await prepare().catch((error: NodeJS.ErrnoException) => {
  if (error instanceof EnvironmentError) console.error(error.message)
  else if (error.code === 'EACCES' || error.code === 'EROFS')
    console.error(`${error.path} cannot be written. Fix: let user ${process.getuid?.()} write to that volume`)
  else throw error
  process.exit(2)
})
process.argv = [process.execPath, fileURLToPath(main), configFile]
await import(main)
