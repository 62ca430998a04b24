// logrotate and the rolling appenders of log4j and logback rotate a log under load. The monitor's follower
// reads it from the disk, and through `vivarium agent`.
import assert from 'node:assert/strict'
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { FollowedLog } from '../../../../packages/monitor/test/followed-log.ts'
import { temporaryFolder } from '../../../../packages/test-support/src/embedded-server.ts'
import { freePort } from '../../../../packages/test-support/src/free-ports.ts'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { classpath, program, without } from '../../peers.ts'
import { linesOf, pathOf, runProgram, Worker } from '../../programs.ts'

const rotations = 100
/** As often as the monitor polls. */
const pollMs = 250
const pattern = '%d{ISO8601} [myid:1] - %-5p [%t:%c{1}@1] - %m%n'

/** `nothing`: every line must arrive. Otherwise, each run of missing lines needs a report of that kind. */
type MayLose = 'nothing' | 'with a gap' | 'with a note'

/**
 * `write` rotates the log at `path` while it writes the numbers from 1 upwards, and returns the last number.
 */
async function follow(
  t: TestContext,
  mayLose: MayLose,
  write: (path: string, folder: string) => Promise<number>,
) {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  writeFileSync(path, '')
  const address = { host: '127.0.0.1', port: await freePort() }
  const args = [
    'agent',
    '--zookeeper-log',
    path,
    '--listen',
    `${address.host}:${address.port}`,
    '--no-secret',
  ]
  await using _agent = new Worker(pathOf('../../bin/vivarium'), args)
  await using local = new FollowedLog(path, 'a local file')
  await using remote = new FollowedLog(path, address)
  await Promise.all([local.start(), remote.start()])

  let isWriting = true
  const writing = write(path, folder.path).finally(() => {
    isWriting = false
  })
  const read = async (log: FollowedLog) => {
    for (; isWriting; await delay(pollMs)) await log.catchUp()
    await log.readUpTo(await writing)
  }
  const [last] = await Promise.all([writing, read(local), read(remote)])

  for (const [route, { seen, gaps, notes }] of Object.entries({ local, remote })) {
    const steps = seen.map((number, index) => number - (seen[index - 1] ?? 0))
    const repeated = steps.findIndex(step => !(step > 0))
    assert.equal(repeated, -1, `${route}: ${seen[repeated]} has arrived after ${seen[repeated - 1]}`)
    const holes = steps.filter(step => step > 1).length
    const truncations = notes.filter(note => /was truncated/.test(note)).length
    const summary = `${route}: ${seen.length} of ${last} lines, ${holes} holes, ${gaps.length} gaps reported, ${truncations} truncations noted`
    t.diagnostic(summary)
    if (mayLose === 'with a gap') assert.ok(holes <= gaps.length, summary)
    else assert.deepEqual(gaps, [], summary)
    if (mayLose === 'nothing') assert.equal(holes, 0, summary)
    if (mayLose === 'with a note') assert.ok(truncations === rotations && holes <= truncations, summary)
  }
}

const directives: Record<string, [string[], MayLose]> = {
  rename: [['rotate 200', 'create'], 'nothing'],
  compress: [['rotate 200', 'create', 'compress'], 'nothing'],
  delaycompress: [['rotate 200', 'create', 'compress', 'delaycompress'], 'nothing'],
  'compress, keeping one file': [['rotate 1', 'create', 'compress'], 'with a gap'],
  copytruncate: [['rotate 200', 'copytruncate'], 'with a note'],
  'copytruncate and compress': [['rotate 200', 'copytruncate', 'compress'], 'with a note'],
}

for (const [name, [lines, mayLose]] of Object.entries(directives))
  test(`logrotate: ${name}`, { skip: without('logrotate') }, t =>
    follow(t, mayLose, async (path, folder) => {
      const config = join(folder, 'logrotate.conf')
      writeFileSync(config, `${path} {\n${lines.join('\n')}\n}\n`, { mode: 0o644 })
      let descriptor = openSync(path, 'a')
      let number = 0
      const writeSome = () => {
        const entry = () => `2026-11-24 12:00:00,123 [myid:1] - INFO  [main:Writer@1] - ${++number}\n`
        writeSync(descriptor, Array.from({ length: 20 }, entry).join(''))
      }
      const timer = setInterval(writeSome, 1)
      try {
        for (let rotation = 0; rotation < rotations; rotation++) {
          writeSome()
          await delay(50)
          const args = ['--force', '--state', join(folder, 'logrotate.state'), config]
          linesOf(await runProgram(program('logrotate', 'usr/sbin/logrotate'), args))
          // Until now, the writer has had the rotated file open, as a daemon has until it gets its signal.
          closeSync(descriptor)
          descriptor = openSync(path, 'a')
        }
        writeSome()
      } finally {
        clearInterval(timer)
        closeSync(descriptor)
      }
      return number
    }),
  )

/** The system property that names the configuration, the file's name, and its text. */
type Configuration = [property: string, file: string, text: string]

const reload4j = (path: string): Configuration => [
  'log4j.configuration',
  'log4j.properties',
  `log4j.rootLogger=INFO, file
log4j.appender.file=org.apache.log4j.RollingFileAppender
log4j.appender.file.File=${path}
log4j.appender.file.MaxFileSize=100KB
log4j.appender.file.MaxBackupIndex=200
log4j.appender.file.layout=org.apache.log4j.PatternLayout
log4j.appender.file.layout.ConversionPattern=${pattern}`,
]

const log4j2 =
  (rotated: string, kept = 200) =>
  (path: string): Configuration => [
    'log4j2.configurationFile',
    'log4j2.xml',
    `<Configuration><Appenders>
  <RollingFile name="file" fileName="${path}" filePattern="${join(path, '..', rotated)}">
    <PatternLayout pattern="${pattern}"/><SizeBasedTriggeringPolicy size="100KB"/><DefaultRolloverStrategy max="${kept}"/>
  </RollingFile>
</Appenders><Loggers><Root level="info"><AppenderRef ref="file"/></Root></Loggers></Configuration>`,
  ]

const logback =
  (rotated: string) =>
  (path: string): Configuration => [
    'logback.configurationFile',
    'logback.xml',
    `<configuration><appender name="file" class="ch.qos.logback.core.rolling.RollingFileAppender">
  <file>${path}</file><encoder><pattern>${pattern}</pattern></encoder>
  <rollingPolicy class="ch.qos.logback.core.rolling.SizeAndTimeBasedRollingPolicy">
    <fileNamePattern>${join(path, '..', rotated)}</fileNamePattern><maxFileSize>100KB</maxFileSize>
  </rollingPolicy>
</appender><root level="INFO"><appender-ref ref="file"/></root></configuration>`,
  ]

const appenders: [library: string, name: string, (path: string) => Configuration, MayLose][] = [
  ['reload4j', 'zookeeper.log.1', reload4j, 'nothing'],
  ['log4j2', 'zookeeper-1.log', log4j2('zookeeper-%i.log'), 'nothing'],
  ['log4j2', 'zookeeper-1.log.gz', log4j2('zookeeper-%i.log.gz'), 'nothing'],
  ['log4j2', 'three gzip files in another directory', log4j2('archive/zookeeper-%i.log.gz', 3), 'with a gap'],
  ['logback', 'zookeeper.2026-03-02.0.log', logback('zookeeper.%d.%i.log'), 'nothing'],
  ['logback', 'zookeeper.2026-03-02.0.log.gz', logback('zookeeper.%d.%i.log.gz'), 'nothing'],
  ['logback', 'zookeeper.2026-03-02.0.log.zip', logback('zookeeper.%d.%i.log.zip'), 'with a gap'],
]

for (const [library, name, configure, mayLose] of appenders)
  test(`${library}: ${name}`, { skip: without('rolling-appenders') }, t =>
    follow(t, mayLose, async (path, folder) => {
      const [property, file, text] = configure(path)
      writeFileSync(join(folder, file), text)
      const options = [
        ...shortLived,
        `-D${property}=file:${join(folder, file)}`,
        '-cp',
        classpath('rolling-appenders'),
      ]
      const outcome = await runProgram('java', [
        ...options,
        pathOf('programs/RollingWriter.java'),
        library,
        path,
        `${rotations}`,
      ])
      return Number(linesOf(outcome).at(-1))
    }),
  )
