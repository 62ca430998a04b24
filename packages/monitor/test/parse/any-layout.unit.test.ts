import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { test } from 'node:test'
import { fc } from '../../../test-support/src/fast-check.ts'
import { EntryAssembler } from '../../src/collect/log-files/entry-assembler.ts'
import { isAuditEntry } from '../../src/collect/zookeeper/audit-event.ts'
import { parseFreeLayout } from '../../src/parse/free-layout.ts'
import { LineParser } from '../../src/parse/line-parser.ts'
import { templateOf, templateTextOf, variablePart } from '../../src/parse/templates.ts'
import type { LogRecord } from '../../src/records.ts'
import { customRule, ruleFrom } from '../../src/rules/custom-rules.ts'
import { logPatterns } from '../../src/rules/logs/log-patterns.ts'
import { type Printer, patterns, printedMs } from '../generated-patterns.ts'
import { entriesIn, nowMs, parseLogLine, recordedLines } from '../log-lines.ts'

const refusal = 'Too many connections from /192.0.2.7 - max is 60'
const logger = 'org.apache.zookeeper.server.NIOServerCnxnFactory'
const time = '2026-03-02 10:15:30,123'
const recordIn = (line: string) => entriesIn(line)[0]!.record
const rulesOf = (record: LogRecord) =>
  Object.keys(logPatterns).filter(name => logPatterns[name]!.matches(record))

/** The entry of each rule, as Apache's server has logged it. */
const samples = Object.entries(recordedLines).map(([rule, text]) => ({ rule, record: recordIn(text) }))
const generated = await fc.sample(patterns, { numRuns: Number(process.env.PATTERNS ?? 400) })

/** The samples, each printed with the pattern and parsed again. */
function reparsed({ pattern, print }: Printer, isConfigured: boolean) {
  return samples.map(({ rule, record }) => {
    const text = [print(record), ...(record.stack === undefined ? [] : [record.stack])].join('\n')
    return { rule, record, text, found: entriesIn(text, isConfigured ? pattern : undefined)[0]?.record }
  })
}

test('logs in generated layouts trigger the same rules as the original log or are reported as unreadable, and at least 95 % of the layouts are readable', t => {
  let [understood, exact] = [0, 0]
  for (const printer of generated) {
    const entries = reparsed(printer, false)
    for (const { record, text, found } of entries) {
      if (found === undefined) continue
      assert.deepEqual(rulesOf(found), rulesOf(record), `${printer.pattern}\n${text}\n${found.message}`)
      assert.equal(found.level, record.level, text)
      if (printer.pattern.includes('%d')) assert.equal(found.ts - (found.ts % 1000), printedMs, text)
    }
    // LogUnreadable needs several unreadable lines in a row, so a pattern must not be readable in part.
    const readable = entries.filter(({ found }) => found !== undefined).length
    const unread = entries.find(({ found }) => found === undefined)
    assert.ok(readable === 0 || unread === undefined, `${printer.pattern}\n${unread?.text}`)
    if (readable > 0) understood++
    if (entries.every(({ record, found }) => found?.message.trim() === record.message.trim())) exact++
  }
  t.diagnostic(
    `${understood} of ${generated.length} patterns are understood, ${exact} with the exact message`,
  )
  assert.ok(understood >= 0.95 * generated.length, `${understood} of ${generated.length}`)
})

test('every generated log is parsed correctly if logPattern is set', () => {
  for (const printer of generated.slice(0, generated.length / 4)) {
    const parser = new LineParser({ logPattern: printer.pattern, nowMs: () => nowMs })
    for (const { record, text, found } of reparsed(printer, true)) {
      const about = `${printer.pattern}\n${text}`
      assert.deepEqual(found && rulesOf(found), rulesOf(record), about)
      assert.equal(found!.level, record.level, about)
      parser.parse(text.split('\n')[0]!)
      assert.equal(parser.mismatches, 0, about)
    }
  }
})

/** Lines with the thread and the class that they name. */
const layouts: [line: string, thread: string, className: string][] = [
  [`2026-03-02 10:15:30 WARN  NIOServerCnxnFactory:311 - ${refusal}`, '', 'NIOServerCnxnFactory'],
  [`2026-03-02 10:15:30 WARN  [main] NIOServerCnxnFactory:311 - ${refusal}`, 'main', 'NIOServerCnxnFactory'],
  [`${time} WARN  ${logger} - ${refusal}`, '', 'NIOServerCnxnFactory'],
  [`${time} WARN [main] o.a.z.server.NIOServerCnxnFactory ${refusal}`, 'main', 'NIOServerCnxnFactory'],
  [`${time} WARN  (main) [   ] o.a.z.s.NIOServerCnxnFactory ${refusal}`, 'main', 'NIOServerCnxnFactory'],
  [`[${time}] WARN [main] ${refusal} (${logger})`, 'main', 'NIOServerCnxnFactory'],
  [`${time}\t\u001b[31mWARN\u001b[0;39m\t[main]\ta.B - ${refusal}`, 'main', 'B'],
  [`WARN  [main] ${time} Leader.java:868 - ${refusal}`, 'main', 'Leader'],
  [`[${time}][WARN ][o.a.z.s.Leader     ] [SyncThread:0] ${refusal}`, 'SyncThread:0', 'Leader'],
  [`${time}  WARN 4711 --- [           main] o.a.z.Leader      : ${refusal}`, 'main', 'Leader'],
  [`${time} | WARN  | SyncThread:0 | Leader | ${refusal}`, 'SyncThread:0', 'Leader'],
  [`ts=2026-03-02T10:15:30Z level=warn thread=main logger=a.Leader msg=${refusal}`, 'main', 'Leader'],
  [`2026-03-02T10:15:31.281527+00:00 zk1 zookeeper: ${time} WARN [main] a.B - ${refusal}`, 'main', 'B'],
  [`Mar  2 10:15:30 zk1 java[4711]: WARN [main] a.B - ${refusal}`, 'main', 'B'],
  [`<134>1 2026-03-02T10:15:30Z zk1 zookeeper - - - WARN [main] a.B - ${refusal}`, 'main', 'B'],
  [`zookeeper-1  | ${time} WARN [main] a.B - ${refusal}`, 'main', 'B'],
  [
    `{"instant":{"epochSecond":1772446530,"nanoOfSecond":123000000},"thread":"main","level":"WARN","loggerName":"a.B","message":"${refusal}"}`,
    'main',
    'B',
  ],
  [
    `{"timestamp":1772446530123,"level":"WARN","threadName":"main","loggerName":"a.B","message":"Too many connections from {} - max is {}","arguments":["/192.0.2.7","60"]}`,
    'main',
    'B',
  ],
  [
    `{"@timestamp":"2026-03-02T10:15:30Z","log":{"level":"warning","logger":"a.B"},"process":{"thread":{"name":"main"}},"message":"${refusal}"}`,
    'main',
    'B',
  ],
]

test('the fields of common layouts are found in any order', () => {
  for (const [line, thread, className] of layouts) {
    const found = recordIn(line)
    assert.deepEqual(
      [found.ts - (found.ts % 1000), found.level, found.thread, found.class, found.message],
      [printedMs, 'WARN', thread, className, refusal],
      line,
    )
  }
})

const messages = [
  '[KafkaServer id=1] started',
  '[GroupCoordinator 1]: Stabilized group billing generation 2',
  '[ExpirationReaper-1-Produce]: Starting',
  '[5 times] Message: Digests are not matching',
  'Stopping: SIGTERM',
  'shutting down: shutdown',
  `Using ${logger} as server connection factory`,
  'zookeeper.snapshotSizeFactor = 0.33',
  'maxSessionTimeout set to 40000 ms',
  'ZooKeeper audit is disabled.',
  'LEADING - LEADER ELECTION TOOK - 218 MS',
  'FOLLOWING',
  `metricsProvider.className is ${logger}`,
  'Invalid configuration, only one server specified (ignoring)',
  'zookeeper.DigestAuthenticationProvider.enabled = true',
  'zookeeper.snapshot.trust.empty : false',
  'zookeeper.enforce.auth.schemes = []',
  '******* GOODBYE /127.0.0.1:42930 ********',
  'Server environment:java.version=17.0.9',
  'java.io.IOException: gone',
  'binding to port 0.0.0.0/0.0.0.0:2181',
  '3 connections remain',
  'user=anna\toperation=create\tresult=success',
  '',
]

test('the start of a message is not mistaken for a header field', () => {
  const wraps = [
    (message: string) => `[${time}] INFO ${message} (kafka.server.KafkaServer)`,
    (message: string) => `${time} INFO ${message} (kafka.server.KafkaServer) [main]`,
    (message: string) => `${time} INFO  kafka.server.KafkaServer - ${message}`,
    (message: string) => `${time} INFO kafka.server.KafkaServer: ${message}`,
    (message: string) => `${time} [main] INFO  KafkaServer:12 - ${message}`,
    (message: string) => `${time} INFO [main] k.s.KafkaServer ${message}`,
    (message: string) => `${time} INFO ${message}`,
  ]
  const misread = wraps.flatMap(wrap =>
    messages.filter(message => parseLogLine(wrap(message))?.message !== message).map(wrap),
  )
  assert.deepEqual(misread, [])
})

test('the shortcut for the default layouts gives the same fields as the general parser', () => {
  const lines = [
    ...Object.values(recordedLines).map(text => text.split('\n')[0]!),
    ...messages.map(message => `${time} [myid:] - INFO  [main:o.a.z.s.q.QuorumPeer@12] - ${message}`),
    ...messages.map(message => `[${time}] INFO ${message} (kafka.server.KafkaServer)`),
  ]
  for (const line of lines) assert.deepEqual(parseFreeLayout(line, nowMs, null), parseLogLine(line), line)
})

test("the class in ZooKeeper's layout stays as it is written, because consumers of the records filter by it", () => {
  for (const className of ['QuorumPeer', 'o.a.z.s.q.QuorumPeer', 'o.a.z.s.q.QuorumCnxManager$Listener'])
    for (const prefix of ['', '2026-03-02T10:15:30.123456789Z stdout F '])
      assert.equal(
        recordIn(`${prefix}${time} [myid:] - INFO  [main:${className}@12] - LOOKING`).class,
        className,
      )
})

test('an audit event is recognised whether its class is written with or without its package', () => {
  const event = 'user=anna\toperation=setAcl\tznode=/a\tacl=digest:bert:c2VjcmV0:cdrwa\tresult=success'
  const isAudit = (className: string) =>
    isAuditEntry(recordIn(`${time} [myid:1] - INFO  [main:${className}@35] - ${event}`))
  for (const name of ['Slf4jAuditLogger', 'Log4jAuditLogger'])
    for (const prefix of ['', 'o.a.z.a.', 'org.apache.zookeeper.audit.'])
      assert.ok(isAudit(prefix + name), prefix + name)
  assert.ok(!isAudit('o.a.z.a.ZKAuditProvider'))
})

test('in the Kafka and Strimzi layouts, leading brackets and key=value pairs stay part of the message', () => {
  for (const message of [
    '[KafkaApi-1] Error when handling request',
    '[ZooKeeperClient] Waiting until connected.',
    '[data-plane Kafka Request Handler on Broker 1], shutting down',
    '[ReplicaFetcherThread-0-1], Error in fetch',
    '[RemoteLogManager=1 partition=orders-0] Copied a segment',
    '[orders-0] Loaded',
    '[1] is the new ISR',
    '(Re-)joining group',
    '{"requestHeader":1}',
    'class=a.B failed',
    'message=none',
  ])
    for (const line of [
      `[${time}] INFO ${message} (kafka.server.KafkaApis)`,
      `[${time}] INFO ${message} (KafkaApis)`,
      `${time} INFO ${message} (kafka.server.KafkaApis) [main]`,
    ]) {
      const found = recordIn(line)
      assert.deepEqual([found.message, found.class, found.guessed], [message, 'KafkaApis', undefined], line)
    }
})

test('a message that follows the logger may be JSON or start with key=value', () => {
  for (const message of ['{"a":1}', 'thread=7 died', 'msg=none'])
    for (const header of [`${time} INFO a.B: `, `${time} INFO  a.B - `])
      assert.equal(recordIn(header + message).message, message)
})

const accepting = `${time} [myid:1] - WARN  [main:NIOServerCnxnFactory@311] - Error accepting new connection`
const trace = [`java.io.IOException: ${refusal}`, '\tat a.B.c(B.java:1)', 'Caused by: a.BException: no']
const prefixed = (prefix: string) => [accepting, ...trace].map(line => prefix + line).join('\n')

test('the prefixes of docker, kubectl and journalctl are removed from a stack trace, too', () => {
  const runtimeTime = '2026-03-02T10:15:30.123456789Z '
  for (const prefix of [
    'zookeeper  | ',
    'zoo1 | ',
    'stack_zoo.1.abcdef123456@node1    | ',
    `zookeeper-1  | ${runtimeTime}`,
    `zookeeper  | ${runtimeTime}`,
    runtimeTime,
    `${runtimeTime}zk1 `,
    '[pod/zk-0/zookeeper] ',
    `[pod/zk-0/zookeeper] ${runtimeTime}`,
    'Mär 02 10:15:30 zk1 java[123]: ',
    'Mon 2026-03-02 10:15:30 UTC zk1 zookeeper.service[123]: ',
    '[  123.456789] zk1 java[123]: ',
    '1772446530.123456 zk1 java[123]: ',
  ]) {
    const found = recordIn(prefixed(prefix))
    assert.deepEqual([found.ts, found.stack], [printedMs + 123, trace.join('\n')], prefix)
  }
})

test('a rule matches an exception’s message even if the line has an unknown prefix', () => {
  for (const prefix of ['zookeeper.log:', 'zk-0 zookeeper ', 'Zoo1 | '])
    assert.deepEqual(rulesOf(recordIn(prefixed(prefix))), ['TooManyConnections'], prefix)
})

test('a log whose lines end in CR has the same entries as with LF, in chunks of any size', () => {
  const entriesOf = (text: string, chunkBytes: number) => {
    const assembler = new EntryAssembler(0, new LineParser({ nowMs: () => nowMs }))
    const bytes = Buffer.from(text)
    const entries = []
    for (let at = 0; at < bytes.length; at += chunkBytes)
      entries.push(...assembler.push(bytes.subarray(at, at + chunkBytes)))
    return [...entries, ...assembler.finish()]
  }
  const text = `${prefixed('')}\n`.repeat(300)
  for (const chunkBytes of [7, 100, text.length])
    assert.deepEqual(entriesOf(text.replaceAll('\n', '\r'), chunkBytes), entriesOf(text, text.length))
  const messagesOf = (log: string) => entriesIn(log).map(({ record }) => record.message)
  assert.deepEqual(messagesOf(`${time} INFO a.B - a\rb\n${time} INFO a.B - c\r${time} INFO d`), [
    'a\rb',
    `c\r${time} INFO d`,
  ])
})

test('continuation lines that mention a level or a time do not begin an entry', () => {
  const more = [
    'java.io.IOException: ERROR in a.b.C',
    '\tat a.b.Info.warn(Info.java:3)',
    'Caused by: org.apache.zookeeper.KeeperException: Error at 10:15:30',
    'WARNING: An illegal reflective access operation has occurred',
    'SLF4J: Failed to load class "org.slf4j.impl.StaticLoggerBinder".',
    'Error: Could not find or load main class org.apache.Main',
    '\tlog.level = INFO',
    ' (kafka.server.KafkaConfig)',
  ]
  assert.equal(recordIn([`${time} ERROR a.B - failed`, ...more].join('\n')).stack, more.join('\n'))
})

test('a line without a log level is reported as unreadable, because errors could not be detected', () => {
  assert.equal(parseLogLine(`${time} [main] ${logger} - ${refusal}`), null)
})

test('the stack trace in a JSON layout or in an escaped syslog line reaches the rules', () => {
  const entry = { level: 'WARN', message: 'Close of session 0x0' }
  const thrown = { name: 'java.io.IOException', message: 'Len error' }
  const frame = { class: 'a.B', method: 'c', file: 'B.java', line: 3 }
  const step = { className: 'a.B', methodName: 'c', fileName: 'B.java', lineNumber: 3 }
  const stack = 'java.io.IOException: Len error\n\tat a.B.c(B.java:3)'
  const log4j = { ...entry, timeMillis: printedMs, thrown: { ...thrown, extendedStackTrace: [frame] } }
  for (const text of [
    JSON.stringify(log4j),
    JSON.stringify(log4j, null, 2),
    JSON.stringify({
      ...entry,
      throwable: { className: thrown.name, message: 'Len error', stepArray: [step] },
    }),
    JSON.stringify({ ...entry, stack_trace: `${stack}\n` }),
    `Mar  2 10:15:30 zk1 zookeeper: WARN a.B - Close#012${stack.replace('\n\t', '#012#011')}`,
  ])
    assert.deepEqual([recordIn(text).stack, rulesOf(recordIn(text))], [stack, ['ForeignBytes']], text)
})

test('a rule matches after a prefix of unknown fields, but not in a sentence or a path', () => {
  const rulesIn = (message: string) => rulesOf(recordIn(`${time} WARN a.B ${message}`))
  assert.deepEqual(rulesIn(`zk1 doAccept tenant=7 ${refusal}`), ['TooManyConnections'])
  assert.deepEqual(rulesIn(`Ignoring the report that said ${refusal}`), [])
  assert.deepEqual(rulesIn(`Path:/${refusal}`), [])
})

test('the ^ of a custom rule matches after unknown header fields only if no separator marks the start of the message', () => {
  const { counts } = ruleFrom('Own', customRule.parse({ log: '^slow' }))
  assert.equal(counts!(recordIn(`${time} WARN a.B zk1 slow disk`)), true)
  assert.equal(counts!(recordIn(`${time} WARN a.B - not slow`)), false)
})

test('logPattern handles layouts that are not detected automatically, and an outdated pattern falls back to detection', () => {
  const fieldsOf = (line: string, pattern: string) => {
    const { writtenMs, level, thread, message, myid } = parseLogLine(line, pattern)!
    return [writtenMs, level, thread, message, myid]
  }
  assert.deepEqual(
    fieldsOf('W0302 101530 Sync Thread/7] slow', '%.-1level%d{MMdd HHmmss} %t/%X{myid}] %m%n'),
    [printedMs, 'WARN', 'Sync Thread', 'slow', 7],
  )
  assert.deepEqual(fieldsOf('slow; very; WARN; 02/03/2026 10.15.30', '%m; %p; %d{dd/MM/yyyy HH.mm.ss}%n'), [
    printedMs,
    'WARN',
    '',
    'slow; very',
    null,
  ])
  assert.deepEqual(fieldsOf(`${time} WARN [main] a.B - slow`, '%p|%m%n'), [
    printedMs + 123,
    'WARN',
    'main',
    'slow',
    null,
  ])
})

test('an unusable logPattern is rejected with an explanation', () => {
  for (const [pattern, reason] of [
    ['%d %p %c%n', /has no %m/],
    ['%d %c %m%n', /has no %p/],
    ['%d %p %zone %m', /unknown conversion %zone at position 7/],
    ['%d{yyyy %p %m', /has no } for the { at position 3/],
    ['%d{QQ} %p %m', /letter Q/],
    ['%p %m'.padEnd(2_000, 'x'), /longer than/],
  ] as const)
    assert.throws(() => parseLogLine('', pattern), reason)
})

test('parsers never throw on any line, and patterns with many free-text fields do not cause runaway backtracking', async () => {
  const pieces = [time, 'WARN', logger, '{"', 'msg=', 'thread="', 'zk1', '1772446530', ...' []()<>:-|\t.@%']
  const lines = fc.array(fc.constantFrom(...pieces), { maxLength: 30 }).map(parts => parts.join(''))
  await fc.assert(
    fc.property(lines, line => void parseLogLine(line, '%d [%t] %p %c - %m (%l)%n')),
    { numRuns: 1_000 },
  )
  assert.equal(parseLogLine('a '.repeat(30_000), `${'%X{a} '.repeat(12)}%p %m`), null)
})

test('the optimised template extraction gives the same hash and parameters as a plain regular expression search', async () => {
  const words = [
    'group ',
    'member ',
    'Topic ',
    'abcdef12-',
    '0x',
    '10.0.0.7',
    'a',
    'pc',
    'Zz',
    '12',
    ...' -./:_,é',
  ]
  const everywhere = new RegExp(variablePart.source, 'g')
  const texts = fc.array(fc.constantFrom(...words), { maxLength: 25 }).map(parts => parts.join(''))
  await fc.assert(
    fc.property(texts, text =>
      assert.deepEqual(templateOf(text), {
        template: hash('sha1', templateTextOf(text)).slice(0, 12),
        params: text.match(everywhere) ?? [],
      }),
    ),
    { numRuns: 2_000 },
  )
})

test('the search for a level ends after 24 fields or 1,000 characters', () => {
  const levelAfter = (fields: string) =>
    parseFreeLayout(`${time} ${fields}WARN ${refusal}`, nowMs, null)?.level
  assert.equal(levelAfter('[a] '.repeat(20)), 'WARN')
  assert.equal(levelAfter('[a] '.repeat(24)), undefined)
  assert.equal(levelAfter(`[${'a'.repeat(900)}] `), 'WARN')
  assert.equal(levelAfter(`[${'a'.repeat(1_000)}] `), undefined)
})
