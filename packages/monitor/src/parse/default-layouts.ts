/**
 * A shortcut for the default layouts of Apache ZooKeeper and Kafka, which gives the same fields as `free-layout.ts`. Pure.
 *
 * A storm repeats a few log statements within one second. So the second, and the text between timestamp and message, are each parsed
 * once and then looked up.
 */
import type { LogLine } from './log-line.ts'
import { timestampAt } from './timestamps.ts'

/** The fields of a line beside its time and its message. */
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

  /** Returns null for a line of another layout. */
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
    // The copy does not keep the text around the line in memory, as a slice would.
    const header = Buffer.from(line.slice(0, messageAt)).toString()
    zooKeeperHeader.lastIndex = 0
    const [, myid, level = '', thread = '', logger = '', lineNumber] = zooKeeperHeader.exec(header)!
    const origin = {
      myid: myid === undefined || myid === '' ? null : Number(myid),
      level,
      thread,
      // Logback abbreviates the package to `o.a.z.s.`, and consumers of the records expect the name as it is written.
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

  /** Returns null if the timestamp, which begins at `timeAt`, names a time that does not exist. */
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
