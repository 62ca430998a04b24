// Apache's ZooKeeper server writes its log in many layouts at once, through log4j 1, log4j 2 and logback.
// Each must raise the same alerts.
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { test } from 'node:test'
import { LogAnalysis, parseAlertSettings } from '@vivarium/monitor/internal/analysis'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { WireClient } from '../../../../packages/test-support/src/wire-client.ts'
import { until } from '../../brokers.ts'
import { classpath, type PeerName, without } from '../../peers.ts'

/** A conversion pattern, or the XML element of a layout that has none. */
type Layout = string

interface Library {
  peers: PeerName[]
  /** The patterns are from configuration files and manuals in public repositories. */
  layouts: Layout[]
  /** Writes a configuration with one appender for each file. Returns the flag that names it. */
  configure(folder: string, appenders: { layout: Layout; file: string }[]): string
}

const isElement = (layout: Layout) => layout.startsWith('<')
const escaped = (text: string) => text.replaceAll('<', '&lt;').replaceAll('>', '&gt;')
const written = (path: string, lines: readonly string[]) => {
  writeFileSync(path, lines.join('\n'))
  return path
}

const libraries: Record<string, Library> = {
  'log4j 1': {
    peers: ['apache-3.9'],
    layouts: [
      '%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n',
      '[%d] %p %m (%c)%n',
      '[%d] %p %m (%c:%L)%n',
      '%d %p %m%n',
      '%d{yyyy-MM-dd HH:mm:ss,SSS} %-5p %-60c %x - %m%n',
      '%d{yyyy-MM-dd HH:mm:ss,SSS} %5p %c{1}:%L - %m%n',
      '%d{yy/MM/dd HH:mm:ss} %p %c{1}: %m%n',
      '%d{ISO8601} %p %c [%t] - %m%n',
      '%d{ISO8601} %-5p [%t] %m%n',
      '%d{ABSOLUTE} %5p %c{1}:%L - %m%n',
      '%d{ABSOLUTE} [%t] [%-5p] %C{2} %x - %m%n',
    ],
    configure: (folder, appenders) =>
      `-Dlog4j.configuration=file:${written(join(folder, 'log4j.properties'), [
        `log4j.rootLogger=INFO, ${appenders.map((_, n) => `a${n}`).join(', ')}`,
        ...appenders.flatMap(({ layout, file }, n) => [
          `log4j.appender.a${n}=org.apache.log4j.FileAppender`,
          `log4j.appender.a${n}.File=${file}`,
          `log4j.appender.a${n}.layout=org.apache.log4j.PatternLayout`,
          `log4j.appender.a${n}.layout.ConversionPattern=${layout}`,
        ]),
      ])}`,
  },
  'log4j 2': {
    peers: ['log4j-2', 'apache-3.9'],
    layouts: [
      '%d{yyyy-MM-dd HH:mm:ss.SSS} %-5p (%t) [%X{collection} %X{shard} %X{replica} %X{core}] %c{1.} %m%n',
      '%maxLen{%d{yyyy-MM-dd HH:mm:ss.SSS} %-5p (%t) [%X{collection} %X{shard} %X{replica} %X{core}] %c{1.} %m%notEmpty{ =>%ex{short}}}{10240}%n',
      '%d %p %C{1.} [%t] %m%n',
      '%d{yyyy-MM-dd HH:mm:ss} %-5p %c{1}:%L - %m%n',
      '%d{yyyy-MM-dd HH:mm:ss} [%thread] %level{length=10} %c{1}:%L - %m%n',
      '%d{ISO8601} [%t] %-5p %c %x - %m%n',
      '%d{yy/MM/dd HH:mm:ss} %p %c{1}: %m%n%ex',
      '<JsonLayout/>',
      '<JsonLayout compact="true" eventEol="true"/>',
      '<JsonTemplateLayout/>',
    ],
    configure: (folder, appenders) =>
      `-Dlog4j2.configurationFile=${written(join(folder, 'log4j2.xml'), [
        '<Configuration><Appenders>',
        ...appenders.map(({ layout, file }, n) => {
          const element = isElement(layout) ? layout : `<PatternLayout pattern="${escaped(layout)}"/>`
          return `<File name="a${n}" fileName="${file}">${element}</File>`
        }),
        '</Appenders><Loggers><Root level="info">',
        ...appenders.map((_, n) => `<AppenderRef ref="a${n}"/>`),
        '</Root></Loggers></Configuration>',
      ])}`,
  },
  logback: {
    peers: ['zookeeper-logback'],
    layouts: [
      '%d{HH:mm:ss.SSS} [%thread] %-5level %logger{36} - %msg%n',
      '%d{HH:mm:ss.SSS} %-5level [%thread] %logger{36} - %msg%n',
      '%d{ISO8601} [%thread] %-5level %logger - %msg%n',
      '%d [%5p] [%t] - %m%n',
      '%-5p [%d{ISO8601,UTC}] %c: %m%n%rEx',
      '%d{ISO8601} %5p [zookeeper,%X{traceId:-},%X{spanId:-}] --- [%t] %-40.40logger{39} : %m%n',
      '<encoder class="ch.qos.logback.classic.encoder.JsonEncoder"/>',
    ],
    configure: (folder, appenders) =>
      `-Dlogback.configurationFile=${written(join(folder, 'logback.xml'), [
        '<configuration>',
        ...appenders.map(({ layout, file }, n) => {
          const element = isElement(layout)
            ? layout
            : `<encoder><pattern>${escaped(layout)}</pattern></encoder>`
          return `<appender name="a${n}" class="ch.qos.logback.core.FileAppender"><file>${file}</file>${element}</appender>`
        }),
        '<root level="INFO">',
        ...appenders.map((_, n) => `<appender-ref ref="a${n}"/>`),
        '</root></configuration>',
      ])}`,
  },
}

/** ForeignBytes matches an exception, not a message. */
const { rules } = parseAlertSettings('{ "rules": { "ForeignBytes": { "atLeast": 1 } } }', 'alerts.json')
const provoked = ['ForeignBytes', 'FsyncSlow', 'TooManyConnections']

function analyze(file: string, logPattern?: string) {
  const analysis = new LogAnalysis({ name: 'zk', rules, logPattern, modifiedMs: Date.now(), maxTemplates: 1 })
  const records = analysis.push(readFileSync(file))
  const { report, records: last } = analysis.end()
  const messages = [...records, ...last].flatMap(record => ('message' in record ? [record.message] : []))
  return { ...report, messages, fired: Object.keys(report.fired).sort() }
}

for (const [name, { peers, layouts, configure }] of Object.entries(libraries))
  test(`${name}: every log layout raises the same alerts, whether or not its pattern is configured`, {
    skip: without(...peers),
  }, async t => {
    const config = { maxClientCnxns: 4, 'fsync.warningthresholdms': -1 }
    await using servers = await Processes.configure(1, { config })
    const appenders = layouts.map((layout, n) => ({ layout, file: join(servers.folder, `layout-${n}.log`) }))
    servers.startApache(1, peers.map(classpath).join(delimiter), [configure(servers.folder, appenders)])
    await until(
      async () => (await servers.mode(1)) !== null,
      () => servers.output(1),
    )
    const port = servers.port(1)
    await using client = await WireClient.connect(port)
    await client.create('/a', 'x')
    const browser = await WireClient.open(port)
    browser.sendBytes(Buffer.from('GET / HTTP/1.1\r\nHost: zookeeper\r\n\r\n'))
    await browser.closed()
    const many: WireClient[] = []
    // The refusal can end a connection at any moment, even during connecting.
    const openOrNull = () => WireClient.connect(port).catch(() => null)
    for (let one = await openOrNull(); one !== null && !one.isClosed; one = await openOrNull()) many.push(one)
    await until(
      () =>
        appenders.every(
          ({ file }) => existsSync(file) && readFileSync(file, 'utf8').includes('Too many connections'),
        ),
      () => servers.output(1),
    )
    for (const { socket } of many) socket.destroy()

    for (const { layout, file } of appenders)
      await t.test(layout, () => {
        const recognised = analyze(file)
        assert.deepEqual([recognised.fired, recognised.unparsedSamples], [provoked, []])
        if (isElement(layout)) return
        const configured = analyze(file, layout)
        assert.deepEqual(
          [configured.fired, configured.unparsedSamples, configured.mismatched],
          [provoked, [], 0],
        )
        // Skip the lines of the server's ASCII-art banner: they have no words, and their bars look like field
        // separators.
        const lost = configured.messages.filter(
          (message, i) =>
            i < recognised.entries && /[a-z]/.test(message) && !recognised.messages[i]!.includes(message),
        )
        assert.deepEqual(lost, [], 'the start of a message was taken for a field')
      })
  })
