/**
 * A fast path for the default log layouts of Apache ZooKeeper and Kafka. It produces the same fields as
 * `free-layout.ts`.
 *
 * In a burst of logging, a few log statements repeat many times per second. This parser therefore caches two
 * things: the timestamp without its milliseconds, and the fields between the timestamp and the message.
 */
import type { LogLine } from './log-line.ts'
import { timestampAt } from './timestamps.ts'

/** The fields of a log line other than its timestamp and message. */
type Origin = Pick<LogLine, 'myid' | 'level' | 'thread' | 'class' | 'line'>

const timestamp = '\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d,\\d{3}'
const timestampLength = 23
const secondLength = 19
const level = '(TRACE|DEBUG|INFO|WARN|ERROR|FATAL)'
/** Thread names can contain anything, colons and brackets included. */
const zooKeeperHeader = new RegExp(
  `${timestamp} (?:\\[myid:(\\d{0,15})\\] )?- ${level} +\\[(.{0,300}?):([\\w$.]+)@(\\d{1,9}|\\?)\\] - `,
  'sy',
)
/**
 * Kafka's layout. It matches only messages whose start cannot be mistaken for a field: a capitalised word, or
 * a context such as `[KafkaServer id=1]`.
 */
const kafkaLine = new RegExp(
  `^\\[${timestamp}\\] ${level} ((?:[A-Z][a-z]+ [a-z]|\\[[A-Z]\\w* [a-z]+=).*) \\((?:[\\w$]+\\.)+([\\w$]+)\\)$`,
  's',
)
const maxOrigins = 500

export class DefaultLayouts {
  #latestSecond = { text: '', ms: Number.NaN }
  /** The parsed fields, keyed by the text between the timestamp and the message. */
  readonly #origins = new Map<string, Origin>()

  /** Returns null if the line has neither ZooKeeper's nor Kafka's default layout. */
  parse(line: string): LogLine | null {
    return line.charCodeAt(0) === 0x5b ? this.#parseKafka(line) : this.#parseZooKeeper(line)
  }

  #parseZooKeeper(line: string): LogLine | null {
    zooKeeperHeader.lastIndex = 0
    if (!zooKeeperHeader.test(line)) return null
    const messageAt = zooKeeperHeader.lastIndex
    const origin = this.#origins.get(line.slice(timestampLength, messageAt)) ?? this.#learn(line, messageAt)
    return this.#lineOf(line, 0, origin, line.slice(messageAt))
  }

  #learn(line: string, messageAt: number): Origin {
    // Copy the header, because a cached string slice would keep the surrounding text in memory.
    const header = Buffer.from(line.slice(0, messageAt)).toString()
    zooKeeperHeader.lastIndex = 0
    const [, myid, level = '', thread = '', logger = '', lineNumber] = zooKeeperHeader.exec(header)!
    const origin = {
      myid: myid === undefined || myid === '' ? null : Number(myid),
      level,
      thread,
      // Keep the logger name as written, including a package prefix such as `o.a.z.s.`, because consumers of
      // the records expect that form.
      class: logger,
      line: Number(lineNumber) || 0,
    }
    if (this.#origins.size >= maxOrigins) this.#origins.clear()
    this.#origins.set(header.slice(timestampLength), origin)
    return origin
  }

  #parseKafka(line: string): LogLine | null {
    const match = kafkaLine.exec(line)
    if (match === null) return null
    return this.#lineOf(
      line,
      1,
      { myid: null, level: match[1]!, thread: '', class: match[3]!, line: 0 },
      match[2]!,
    )
  }

  /** Returns null if the timestamp at index `timeAt` is not a valid date and time. */
  #lineOf(line: string, timeAt: number, origin: Origin, message: string): LogLine | null {
    const second = line.slice(timeAt, timeAt + secondLength)
    if (second !== this.#latestSecond.text)
      this.#latestSecond = { text: second, ms: timestampAt(second, 0, 0)?.written.writtenMs ?? Number.NaN }
    let millisecond = 0
    for (let at = timeAt + secondLength + 1; at < timeAt + timestampLength; at++)
      millisecond = millisecond * 10 + line.charCodeAt(at) - 0x30
    const writtenMs = this.#latestSecond.ms + millisecond
    if (Number.isNaN(writtenMs)) return null
    return {
      writtenMs,
      isZoned: false,
      assumed: null,
      myid: origin.myid,
      level: origin.level,
      thread: origin.thread,
      class: origin.class,
      line: origin.line,
      message,
      stack: null,
      isGuessed: false,
    }
  }
}
