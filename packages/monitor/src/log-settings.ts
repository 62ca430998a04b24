import { parseChannelAddress } from '@vivarium/log-feed'
import { isWildcard } from '@vivarium/platform'
import { z } from 'zod'
import { PatternLayout } from './parse/pattern-layout.ts'
import { PatternError } from './parse/pattern-syntax.ts'
import { topics } from './topic-names.ts'

export const listenAddress = z
  .string()
  .refine(text => parseChannelAddress(text) !== null, 'is not host:port or :port')

export const channelAddress = z.string().refine(text => {
  const address = parseChannelAddress(text)
  return address !== null && address.port > 0 && !isWildcard(address.host)
}, 'is not host:port')

/** The time zone of a log, to override detection. */
export const timeZone = z
  .string()
  .refine(isTimeZone, 'is not a time zone such as UTC or Europe/Berlin')
  .optional()

function isTimeZone(name: string): boolean {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone: name }) !== null
  } catch {
    return false
  }
}

/** The conversion pattern of log4j or logback, for a layout that the monitor does not recognise by itself. */
const logPattern = z
  .string()
  .check(({ value, issues }) => {
    try {
      new PatternLayout(value)
    } catch (error) {
      if (!(error instanceof PatternError)) throw error
      issues.push({ code: 'custom', input: value, message: `it ${error.message}` })
    }
  })
  .optional()

/** Where the monitor gets the log of a server or broker. */
export const logSettings = {
  /** The path of a log file on the monitor's machine. */
  logFile: z.string().optional(),
  /** Where the server itself, or an agent, serves the log. */
  logAddress: channelAddress.optional(),
  /** A topic to which a shipper such as Filebeat writes the lines. */
  logTopic: z
    .strictObject({
      topic: z
        .string()
        .regex(/^[\w.-]{1,249}$/, 'is not a topic name')
        .refine(
          name => !Object.values<string>(topics).includes(name),
          'is a topic that the monitor writes; use another',
        ),
      /**
       * The host name that the shipper reports for this machine. Defaults to `name` or the host in `address`.
       */
      host: z.string().min(1).optional(),
      /**
       * Selects this log if the machine ships several logs: a substring of the file path, systemd unit or
       * container name.
       */
      source: z.string().min(1).optional(),
    })
    .optional(),
  timeZone,
  logPattern,
}

export const oneLog = 'has more than one of logFile, logAddress and logTopic; keep one'

export function hasOneLog(given: { logFile?: unknown; logAddress?: unknown; logTopic?: unknown }): boolean {
  return (
    [given.logFile, given.logAddress, given.logTopic].filter(setting => setting !== undefined).length <= 1
  )
}
