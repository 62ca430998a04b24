// Writes a server's log to the files that Apache's logging configuration would write, such as server.log and
// controller.log. The start command decides which files these are, and passes the list to the server in an
// environment variable.
import { kafkaLayout, type LogEvent, type LogLayout } from '../log.ts'
import { countingDrops, rotatingWriter } from './log-sink.ts'

/**
 * The environment variable that holds the list of log appenders as JSON. Only Vivarium's start commands set
 * this variable.
 */
export const appendersVariable = 'VIVARIUM_LOG_APPENDERS'

/** A log file, and the events that belong in it. */
export interface Appender {
  path: string
  /**
   * The file receives the events of this logger and its child loggers. If no logger is set, the file receives
   * all events that match no other appender.
   */
  logger?: string
  /**
   * Whether lines use Kafka's log layout instead of the server's default layout. A ZooKeeper server also uses
   * Kafka's layout when Kafka's scripts start it.
   */
  hasKafkaLayout?: boolean
}

const olderFiles = 10

/**
 * Returns the function that writes an event to its file, or undefined if the start command has asked for no
 * files.
 */
export function openAppenders(ownLayout: LogLayout): ((event: LogEvent) => void) | undefined {
  const list = process.env[appendersVariable]
  if (!list) return undefined
  const appenders = (JSON.parse(list) as Appender[]).map(({ path, logger, hasKafkaLayout }) => ({
    logger,
    layout: hasKafkaLayout ? kafkaLayout() : ownLayout,
    sink: countingDrops(rotatingWriter(path, olderFiles), error =>
      process.emitWarning(`Log lines are missing from ${path}: ${error.message}`),
    ),
  }))
  const root = appenders.find(({ logger }) => logger === undefined)
  return event => {
    const own = appenders.find(({ logger }) => logger !== undefined && isWithin(event.name, logger))
    const appender = own ?? root
    appender?.sink(appender.layout(event))
  }
}

function isWithin(name: string, ancestor: string): boolean {
  return name === ancestor || name.startsWith(`${ancestor}.`)
}
