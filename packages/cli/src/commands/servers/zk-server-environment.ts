// Finds the files of ZooKeeper's scripts as its zkEnv.sh does: from `--config`, from environment variables,
// and from the shell scripts in the configuration directory that set such variables.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { hostname, userInfo } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { ownsZooKeeperHome, zooKeeperHome } from '../../installation.ts'
import { assignments } from '../../process-list.ts'
import { ToolError } from '../../tool/tool-error.ts'
import type { LogFiles } from './log-files.ts'

export interface ZkEnvironment {
  configDirectory: string
  configFile: string
  logDirectory: string
  logFiles: LogFiles
  /** The environment for the server. */
  env: NodeJS.ProcessEnv
}

/**
 * Whether the user or the installation has chosen a configuration directory. If not, tools that people run
 * from anywhere must do without one, because anyone may have left scripts in the current directory.
 */
export function hasConfigDirectory(): boolean {
  return ownsZooKeeperHome || Boolean(process.env.ZOOCFGDIR)
}

/**
 * Determines the configuration file, log files and environment of a server. `file` is either a path or the
 * name of a file in the configuration directory. With `skipsUnreadable`, a script that this user cannot read
 * causes only a warning: operators often protect java.env, because it holds the server's passwords.
 */
export function zkEnvironment(
  directory: string | null,
  file: string | undefined,
  { skipsUnreadable = false } = {},
): ZkEnvironment {
  const first = resolve(directory ?? (process.env.ZOOCFGDIR || defaultConfigDirectory()))
  const known = { ZOOCFGDIR: first, ZOOKEEPER_PREFIX: zooKeeperHome, ZOOBINDIR: join(zooKeeperHome, 'bin') }
  // zookeeper-env.sh may name another directory, from which java.env and zoo.cfg are then read.
  const early = environmentAfter(
    join(first, 'zookeeper-env.sh'),
    { ...process.env, ...known },
    skipsUnreadable,
  )
  const configDirectory = resolve(early.ZOOCFGDIR || first)
  const env = environmentAfter(join(configDirectory, 'java.env'), early, skipsUnreadable)
  const name = file ?? (env.ZOOCFG || 'zoo.cfg')
  const configFile = name === basename(name) ? join(configDirectory, name) : resolve(name)
  const logDirectory = resolve(env.ZOO_LOG_DIR || join(zooKeeperHome, 'logs'))
  const stem = `zookeeper-${env.USER ?? userName()}-server-${env.HOSTNAME ?? hostname()}`
  // As in Apache ZooKeeper, the server writes a rolling log file only if the environment asks for it.
  const hasRollingFile = Boolean(env.ZOO_LOG_FILE) || /ROLLINGFILE/.test(env.ZOO_LOG4J_PROP ?? '')
  const logFiles = {
    console: join(logDirectory, `${stem}.out`),
    appenders: hasRollingFile ? [{ path: join(logDirectory, env.ZOO_LOG_FILE || `${stem}.log`) }] : [],
  }
  // Pass the log directory to the server, which writes its audit log there.
  env.ZOO_LOG_DIR = logDirectory
  if (env.ZOO_DATADIR_AUTOCREATE_DISABLE)
    env.JVMFLAGS = `-Dzookeeper.datadir.autocreate=false ${env.JVMFLAGS ?? ''}`
  return { configDirectory, configFile, logDirectory, logFiles, env }
}

/**
 * Runs zookeeper-env.sh or java.env, and returns the resulting environment. Throws if a script cannot be
 * run, because these scripts often enable authentication, and the server must not start without it.
 */
function environmentAfter(
  script: string,
  env: NodeJS.ProcessEnv,
  skipsUnreadable: boolean,
): NodeJS.ProcessEnv {
  if (!existsSync(script)) return env
  const saved = readScript(script, skipsUnreadable)
  if (saved === null) return env
  // Bash would take a byte order mark for part of a name, and a carriage return for part of a value.
  const text = saved.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n')
  const isPlain = text === saved
  const source = isPlain
    ? 'bash -n "$1" || exit; . "$1"'
    : 'set -- "$(cat)"; bash -n <<<"$1" || exit; . /dev/stdin <<<"$1"'
  // `set -a` exports every variable that the scripts assign, even without `export`. The scripts' own output
  // goes to standard error, so as not to mix with the variables that `env` prints.
  const program = `set -a; ${source} >&2; exec env -0`
  const { stdout, stderr, status, error } = spawnSync('bash', ['-c', program, 'bash', script], {
    env,
    encoding: 'utf8',
    ...(!isPlain && { input: text }),
  })
  if (status !== 0 || stdout === '')
    throw new ToolError(
      `Cannot run ${script} with bash: ${error?.message ?? (stderr.trim() || `it exited with code ${status}`)}`,
    )
  process.stderr.write(stderr)
  return Object.fromEntries(assignments(stdout.split('\0')))
}

function readScript(script: string, skipsUnreadable: boolean): string | null {
  try {
    return readFileSync(script, 'utf8')
  } catch (error) {
    const problem = `Cannot read ${script}: ${(error as Error).message}. Fix: let this user read it, or name another directory with --config`
    if (!skipsUnreadable) throw new ToolError(problem)
    process.stderr.write(`WARNING: ${problem}\n`)
    return null
  }
}

function defaultConfigDirectory(): string {
  if (!ownsZooKeeperHome) return join(zooKeeperHome, 'conf')
  const candidates = [join(zooKeeperHome, 'conf'), join(zooKeeperHome, 'etc', 'zookeeper')]
  return candidates.find(path => existsSync(path)) ?? candidates[0]!
}

function userName(): string {
  try {
    return userInfo().username
  } catch {
    // In a container, the user id may have no name. Apache's script then leaves the name empty, too.
    return ''
  }
}
