import { errorCode, type IncrementalAlterConfigsRequest } from '@vivarium/kafka-protocol'
import { type Level, type LogLevels, rootLogger } from '@vivarium/platform'
import type { Refusal } from '../metadata/topic-creation.ts'

type Change = IncrementalAlterConfigsRequest['resources'][number]['configs'][number]

/** log4j's level names. It has more levels than this broker. */
const levels: Readonly<Record<string, Level>> = {
  FATAL: 'error',
  ERROR: 'error',
  WARN: 'warn',
  INFO: 'info',
  DEBUG: 'debug',
  TRACE: 'debug',
}
const operation = { set: 0, delete: 1 } as const

/** Changes the levels of this broker's loggers until its next start (KIP-412). */
export function alterLogLevels(
  log: LogLevels,
  changes: readonly Change[],
  validateOnly: boolean,
): Refusal | null {
  const known = [...log.all().keys()]
  const found: [string, Level | null][] = []
  for (const { name, configOperation, value } of changes) {
    const level = levels[value ?? '']
    if (!known.some(other => other === name || other.startsWith(`${name}.`)))
      return { code: errorCode.INVALID_CONFIG, message: `Logger ${name} does not exist!` }
    if (configOperation === operation.delete && name !== rootLogger) found.push([name, null])
    else if (configOperation !== operation.set)
      return {
        code: errorCode.INVALID_REQUEST,
        message: `The level of ${name} can be set${name === rootLogger ? ', not removed' : ' or removed'}`,
      }
    else if (level === undefined)
      return {
        code: errorCode.INVALID_CONFIG,
        message: `Cannot set the log level of ${name} to ${value}: it is not one of ${Object.keys(levels).join(', ')}`,
      }
    else found.push([name, level])
  }
  if (!validateOnly) for (const [name, level] of found) log.set(name, level)
  return null
}
