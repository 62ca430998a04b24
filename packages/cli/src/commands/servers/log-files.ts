// The log files of a server that a start command runs. They have the names that Apache's scripts and logging
// configuration give them, so that log shippers and runbooks keep working after a migration. Unlike Apache's
// `.out` files, all of them are appended to and rotated: a restart must not erase the log of the crash before
// it.
import { accessSync, constants, existsSync, lstatSync, mkdirSync, renameSync, symlinkSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type Appender, appendersVariable } from '@vivarium/platform/internal'
import { ToolError } from '../../tool/tool-error.ts'

export interface LogFiles {
  /**
   * The file that receives the console output of a background server: the whole log, and any messages from
   * Node.js itself.
   */
  console: string
  appenders: Appender[]
}

/**
 * The files of each server, relative to LOG_DIR. Source: Kafka's kafka-run-class.sh and
 * config/log4j.properties.
 */
const namesByServer = {
  broker: {
    console: 'kafkaServer.out',
    appenders: [
      { path: 'server.log' },
      { path: 'controller.log', logger: 'kafka.controller' },
      { path: 'state-change.log', logger: 'state.change.logger' },
      { path: 'log-cleaner.log', logger: 'kafka.log.LogCleaner' },
      { path: 'kafka-authorizer.log', logger: 'kafka.authorizer.logger' },
    ],
  },
  'zookeeper-server': { console: 'zookeeper.out', appenders: [{ path: 'server.log', hasKafkaLayout: true }] },
  registry: { console: 'registry.out', appenders: [{ path: 'schema-registry.log' }] },
  monitor: { console: 'monitor.out', appenders: [] },
  dashboard: { console: 'dashboard.out', appenders: [] },
} satisfies Record<string, LogFiles>

/** The kind of server, identified by the name of its package. */
export type Server = keyof typeof namesByServer

export function logFilesOf(server: Server, directory: string): LogFiles {
  const names: LogFiles = namesByServer[server]
  return {
    console: join(directory, names.console),
    appenders: names.appenders.map(appender => ({ ...appender, path: join(directory, appender.path) })),
  }
}

/**
 * Creates the log directory, and throws a ToolError if the directory or its log files are not writable.
 * `variable` names the environment variable that sets the directory, for the error message.
 */
export function prepareLogDirectory(directory: string, files: readonly string[], variable: string): void {
  try {
    mkdirSync(directory, { recursive: true })
    for (const path of [directory, ...files.filter(file => existsSync(file))])
      accessSync(path, constants.W_OK)
  } catch (error) {
    throw new ToolError(
      `Cannot write log files to ${directory}: ${(error as Error).message}. Fix: set ${variable} to a directory whose files this user may write`,
    )
  }
}

/** The environment variables that make a server write to these appenders. */
export function appenderEnvironment(appenders: readonly Appender[]): NodeJS.ProcessEnv {
  return appenders.length === 0 ? {} : { [appendersVariable]: JSON.stringify(appenders) }
}

/**
 * Earlier releases named the console file after the package, such as broker.out. Makes that former name a
 * symbolic link to the present console file. An existing file with the former name is renamed to end in
 * `.old`. Throws if the system has no symbolic links.
 */
export function linkFormerName(server: Server, consoleFile: string): void {
  const former = join(dirname(consoleFile), `${server}.out`)
  if (former === consoleFile) return
  const found = lstatSync(former, { throwIfNoEntry: false })
  if (found?.isSymbolicLink()) return
  if (found !== undefined) renameSync(former, `${former}.old`)
  try {
    symlinkSync(basename(consoleFile), former)
  } catch (error) {
    // EEXIST means that another server, starting at the same time, has already created the link.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}
