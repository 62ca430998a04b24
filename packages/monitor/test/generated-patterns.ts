/**
 * Generates conversion patterns of log4j and logback, each with a function that prints an event as the
 * library would.
 */
import { fc } from '../../test-support/src/fast-check.ts'

export interface LogEvent {
  level: string
  thread: string
  /** The simple name of a class in ZooKeeper's server package. */
  class: string
  message: string
}

export interface Printer {
  pattern: string
  print(event: LogEvent): string
}

const printer = (pattern: string, print: string | Printer['print']): Printer => ({
  pattern,
  print: typeof print === 'string' ? () => print : print,
})
const oneOf = (table: Record<string, string | Printer['print']>) =>
  fc.constantFrom(...Object.entries(table).map(([pattern, print]) => printer(pattern, print)))
const qualified = (event: LogEvent) => `org.apache.zookeeper.server.${event.class}`

/** Every format prints the same second. */
export const printedMs = Date.UTC(2026, 2, 2, 10, 15, 30)

const time = oneOf({
  '%d': '2026-03-02 10:15:30,123',
  '%date{ISO8601}': '2026-03-02T10:15:30,123',
  '%d{ISO8601_BASIC}': '20260302T101530,123',
  '%d{ISO8601_OFFSET_DATE_TIME_HHCMM}': '2026-03-02T11:15:30,123+01:00',
  '%d{ABSOLUTE}': '10:15:30,123',
  '%d{DATE}': '02 Mar 2026 10:15:30,123',
  '%d{COMPACT}': '20260302101530123',
  '%d{UNIX_MILLIS}': `${printedMs + 123}`,
  '%d{HH:mm:ss.SSS}': '10:15:30.123',
  '%d{yyyy-MM-dd HH:mm:ss}': '2026-03-02 10:15:30',
  '%d{yyyy-MM-dd HH:mm:ss.SSS Z}': '2026-03-02 05:15:30.123 -0500',
  "%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX}{UTC}": '2026-03-02T10:15:30.123Z',
  '%d{yy/MM/dd HH:mm:ss}': '26/03/02 10:15:30',
  '%d{dd.MM.yyyy HH:mm:ss}': '02.03.2026 10:15:30',
  '%d{MM/dd/yyyy hh:mm:ss a}': '03/02/2026 10:15:30 AM',
  '%d{dd-MMM-yyyy HH:mm:ss.SSS}': '02-Mar-2026 10:15:30.123',
  '%d{MMM dd HH:mm:ss}': 'Mar 02 10:15:30',
  '%d{EEE MMM dd HH:mm:ss z yyyy}': 'Mon Mar 02 10:15:30 UTC 2026',
})
const level = oneOf({
  '%p': ({ level: name }) => name,
  '%level': ({ level: name }) => name,
  '%-5p': ({ level: name }) => name.padEnd(5),
  '%-5level': ({ level: name }) => name.padEnd(5),
  '%5p': ({ level: name }) => name.padStart(5),
  '%highlight(%-5level)': ({ level: name }) => `\u001b[31m${name.padEnd(5)}\u001b[0;39m`,
  '%level{lowerCase=true}': ({ level: name }) => name.toLowerCase(),
})
const thread = oneOf({
  '%t': event => event.thread,
  '%thread': event => event.thread,
  '%-20t': event => event.thread.padEnd(20),
  '%15.15t': event => event.thread.slice(-15).padStart(15),
})
const logger = oneOf({
  '%c': qualified,
  '%C': qualified,
  '%-60c': event => qualified(event).padEnd(60),
  '%c{1}': event => event.class,
  '%c{2}': event => `server.${event.class}`,
  '%c{1.}': event => `o.a.z.s.${event.class}`,
  '%logger{36}': event => `o.a.z.server.${event.class}`,
  '%c{1}:%L': event => `${event.class}:311`,
  '%C{1}@%L': event => `${event.class}@311`,
  '%c.%M': event => `${qualified(event)}.run`,
  '%F:%L': event => `${event.class}.java:311`,
  '%l': event => `${qualified(event)}.run(${event.class}.java:311)`,
})
const other = oneOf({
  '%r': '48211',
  '%L': '311',
  '%M': 'run',
  '%pid': '4711',
  '%x': '',
  '%X{myid}': '1',
  'myid:%X{myid}': 'myid:1',
  '%X{user}': '',
  '%contextName': 'default',
  '%property{HOSTNAME}': 'zk1.example.com',
})

function joined(parts: readonly (Printer | string)[]): Printer {
  const printers = parts.map(part => (typeof part === 'string' ? printer(part, part) : part))
  return printer(printers.map(({ pattern }) => pattern).join(''), event =>
    printers.map(({ print }) => print(event)).join(''),
  )
}

const brackets = fc.constantFrom(['', ''], ['', ''], ['', ''], ['[', ']'], ['[', ']'], ['(', ')'], ['<', '>'])
const enclosed = (field: fc.Arbitrary<Printer>) =>
  fc.tuple(field, brackets).map(([inner, [open, close]]) => joined([open!, inner, close!]))
const sometimes = (field: fc.Arbitrary<Printer>, freq: number) => fc.option(enclosed(field), { freq })

/** Patterns with a level, the message last, and the other fields in any order. */
export const patterns: fc.Arbitrary<Printer> = fc
  .record({
    fields: fc
      .tuple(
        enclosed(level),
        sometimes(time, 12),
        sometimes(thread, 4),
        sometimes(logger, 6),
        sometimes(other, 2),
      )
      .map(fields => fields.filter(field => field !== null))
      .chain(fields => fc.shuffledSubarray(fields, { minLength: fields.length })),
    between: fc.constantFrom(' ', ' ', ' ', ' - ', ' | ', '|', '\t'),
    beforeMessage: fc.constantFrom(' ', ' - ', ': ', ' : ', ' | ', ' -- '),
    afterMessage: fc.constantFrom(
      ...['', '', '', ''],
      joined([' (', printer('%c', qualified), ')']),
      joined([' (', printer('%c', qualified), ') [', printer('%t', event => event.thread), ']']),
    ),
  })
  .map(({ fields, between, beforeMessage, afterMessage }) =>
    joined([
      ...fields.flatMap((field, i) => (i === 0 ? [field] : [between, field])),
      beforeMessage,
      printer('%m', ({ message }) => message),
      afterMessage,
      printer('%n', ''),
    ]),
  )
