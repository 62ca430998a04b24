import type { LogEntry, Logger, logCreator } from '../types/client.ts'
import { logLevel } from '../types/constants.ts'

/** Writes a line of JSON for each entry. */
function toConsole({ namespace, label, log }: LogEntry): void {
  const message = namespace ? `[${namespace}] ${log.message}` : log.message
  const method = label === 'DEBUG' ? 'log' : (label.toLowerCase() as 'error' | 'warn' | 'info')
  console[method](JSON.stringify({ level: label, ...log, message }))
}

/** KAFKAJS_LOG_LEVEL takes precedence over the configuration. */
function levelOfEnvironment(): logLevel | undefined {
  const name = process.env.KAFKAJS_LOG_LEVEL?.toUpperCase()
  return Object.entries(logLevel).find(([label]) => label === name)?.[1]
}

export function createLogger(
  configured: logLevel = logLevel.INFO,
  create: logCreator = () => toConsole,
): Logger {
  const rootLevel = levelOfEnvironment() ?? configured
  const write = create(rootLevel)
  const loggerOf = (namespace: string | undefined, inherited: () => logLevel, own?: logLevel): Logger => {
    const threshold = () => own ?? inherited()
    const method = (label: keyof typeof logLevel) => (message: string, extra?: object) => {
      const level = logLevel[label]
      if (level > threshold()) return
      const log = { timestamp: new Date().toISOString(), logger: 'kafkajs', message, ...extra }
      write({ namespace: namespace as string, level, label, log })
    }
    return {
      error: method('ERROR'),
      warn: method('WARN'),
      info: method('INFO'),
      debug: method('DEBUG'),
      namespace: (name, level) => loggerOf(name, threshold, levelOfEnvironment() ?? level),
      setLogLevel: level => {
        own = level
      },
    }
  }
  return loggerOf(undefined, () => rootLevel)
}
