/** Parses the log layouts of ZooKeeper and Kafka, of their common distributions, and of container runtimes. */
import { hash } from 'node:crypto'
import { tryParseJson } from '@vivarium/platform/internal/base'

export interface LogLine {
  /** The line's timestamp, parsed as if it were UTC. `isZoned`: the line names its zone, so this is the true time. */
  writtenMs: number
  isZoned: boolean
  myid: number | null
  level: string
  thread: string
  class: string
  line: number
  message: string
}

const time = /^\[?(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)(?:[,.](\d{1,9}))?(Z|[+-]\d\d:?\d\d)?\]?/
const level = '(?<level>TRACE|DEBUG|INFO|WARN|ERROR|FATAL)'
/** At least one dot, so that the first word of a message does not pass for a logger. */
const logger = '(?<logger>[\\w$]+(?:\\.[\\w$]+)+)'
/** Thread names can contain anything, colons and brackets included. */
const thread = '\\[(?<thread>.{1,300}?)\\]'

/** The text after the time. The first layout that matches wins. */
const layouts = [
  // Apache ZooKeeper, with logback (3.8 and newer) or log4j.
  ` (?:\\[myid:(?<myid>\\d*)\\] )?- ${level} +\\[(?<thread>.{0,300}?):(?<logger>[\\w$.]+)@(?<line>\\d+|\\?)\\] - (?<message>.*)`,
  // Pulsar, and logback's default.
  ` ${thread} ${level} +(?<logger>[\\w$.]+) +- (?<message>.*)`,
  // Strimzi.
  ` ${level} +(?<message>.*) \\((?<logger>[\\w$.]+)\\) ${thread}`,
  // Kafka, and the ZooKeeper that comes with it.
  ` ${level} +(?<message>.*) \\((?<logger>[\\w$.]+)\\)`,
  // HBase.
  ` ${level} +${thread} ${logger}: (?<message>.*)`,
  // Hadoop.
  ` ${level} +${logger}: (?<message>.*)`,
  ` ${level} +(?<message>.*)`,
].map(layout => new RegExp(`^${layout}$`, 's'))

/** Kubernetes: time, stream, and whether the line is partial or full. */
const criPrefix = /^(\d{4}-\S+) std(?:out|err) [PF] /

/** Strips the wrapper that Docker or Kubernetes put around a line. `time` is the wrapper's timestamp. */
export function unwrap(text: string): { text: string; time: string | null } {
  const cri = criPrefix.exec(text)
  if (cri !== null) return { text: text.slice(cri[0].length), time: cri[1]! }
  const { log, time: at } = text.startsWith('{"log":') ? jsonIn(text) : {}
  if (typeof log !== 'string') return { text: text.replace(/^\uFEFF/, ''), time: null }
  return { text: log.replace(/\r?\n$/, ''), time: typeof at === 'string' ? at : null }
}

/** Whether a line begins a new entry; all others continue the entry before them. */
export function beginsEntry(line: string): boolean {
  const { text } = unwrap(line)
  return time.test(text) || text.startsWith('{"')
}

/** null if the line has none of the layouts. */
export function parseLogLine(line: string): LogLine | null {
  const { text, time: outer } = unwrap(line)
  const parsed = text.startsWith('{"') ? parseJson(text) : parseText(text)
  return parsed === null || outer === null ? parsed : { ...parsed, ...timeIn(outer) }
}

function parseText(text: string): LogLine | null {
  const written = timeIn(text)
  if (written === null) return null
  const rest = text.replace(time, '')
  for (const layout of layouts) {
    const fields = layout.exec(rest)?.groups
    if (fields !== undefined) return lineOf(written, fields)
  }
  return null
}

const pinoLevels = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL']

/** One JSON object on each line, with the field names of Logstash, ECS or pino. */
function parseJson(text: string): LogLine | null {
  const json = jsonIn(text)
  const field = (...names: string[]) => names.map(name => json[name]).find(value => typeof value === 'string')
  const written =
    typeof json.time === 'number'
      ? { writtenMs: json.time, isZoned: true }
      : timeIn(field('@timestamp', 'timestamp', 'time') ?? '')
  const named = typeof json.level === 'number' ? pinoLevels[json.level / 10 - 1] : field('level', 'log.level')
  const message = field('message', 'msg')
  if (written === null || named === undefined || message === undefined) return null
  return lineOf(written, {
    level: named.toUpperCase(),
    message,
    logger: field('logger_name', 'log.logger', 'logger', 'name'),
    thread: field('thread_name', 'process.thread.name', 'thread'),
  })
}

export function jsonIn(text: string): Record<string, unknown> {
  return tryParseJson(text) ?? {}
}

type Written = Pick<LogLine, 'writtenMs' | 'isZoned'>

/** Lines that follow each other quickly have the same timestamp. */
let lastTime: { text: string; written: Written } | null = null

function timeIn(line: string): Written | null {
  const match = time.exec(line)
  if (match === null) return null
  const [text, date, clock, fraction = '', zone] = match
  if (text === lastTime?.text) return lastTime.written
  const offset = zone?.replace(/(\d\d)(\d\d)$/, '$1:$2') ?? 'Z'
  const writtenMs = Date.parse(`${date}T${clock}.${fraction.padEnd(3, '0').slice(0, 3)}${offset}`)
  if (Number.isNaN(writtenMs)) return null
  lastTime = { text, written: { writtenMs, isZoned: zone !== undefined } }
  return lastTime.written
}

function lineOf(written: Written, fields: Readonly<Record<string, string | undefined>>): LogLine {
  const { myid = '', logger: name = '', line = '?' } = fields
  return {
    writtenMs: written.writtenMs,
    isZoned: written.isZoned,
    myid: myid === '' ? null : Number(myid),
    level: fields.level!,
    thread: fields.thread ?? '',
    // Where there is a line number, the layout has abbreviated the name already.
    class: fields.line === undefined ? name.slice(name.lastIndexOf('.') + 1) : name,
    line: line === '?' ? 0 : Number(line),
    message: fields.message!,
  }
}

// The variable parts of a message: zxids, group and topic names, addresses, paths, UUIDs, names with a number (partitions,
// servers), numbers. Earlier alternatives may contain later ones.
const variable =
  /0x[0-9a-fA-F]+|(?<=\b(?:[Gg]roup|[Tt]opic|[Mm]ember) )[\w.-]+|\/?(?:\d{1,3}\.){3}\d{1,3}(?::\d+)?|\/[\w.-]+(?:\/[\w.-]*)*|\b[0-9a-f]{8}-[0-9a-f-]{27}\b|\b[a-zA-Z_][\w.-]*-\d+\b|-?\b\d+(?:\.\d+)?/g

/** Lists of any length count as one parameter. */
const list = /<\*>(?:, ?<\*>)+/g

/** Maximum number of parameters kept per message; a dump of a thousand numbers is useless. */
const maxParams = 32

/** The hashes of recent kinds of message. */
const templates = new Map<string, string>()
const maxTemplates = 1_000
const maxTemplateLength = 1_000

/** Replaces numbers, addresses and paths in a message, so that messages of one kind become equal. */
export function templateOf(message: string): { template: string; params: string[] } {
  const params: string[] = []
  const bare = message.replace(variable, found => {
    if (params.length < maxParams) params.push(found)
    return '<*>'
  })
  const template = templates.get(bare) ?? hash('sha1', bare.replace(list, '<*>')).slice(0, 12)
  if (templates.size >= maxTemplates) templates.clear()
  if (bare.length < maxTemplateLength) templates.set(bare, template)
  return { template, params }
}
