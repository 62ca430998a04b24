// Runs one workload with Vivarium's streams, measured as StreamsLoad.java does for Kafka Streams. Arguments:
// bootstrap servers, workload, state folder.
import { readFileSync } from 'node:fs'
import { app, type Stream, text, topic, tumbling, within } from '@vivarium/streams'

const [bootstrapServers, workload, folder] = process.argv.slice(2) as [string, string, string]
const [kind, rowCount] = workload.split('-')
const warmUpMs = 4_000
const measuredMs = 4_000
const left = topic('left', { value: text })
const right = topic('right', { value: text })
const out = topic('out', { value: text })

// Rates are records per second after the warm-up. Restoring is the number of seconds until the application
// works. Building state is the seconds, the bytes written and the peak memory up to the end of the shutdown.
// All count CPU time, because other programs may use the core, too.
const load = app(kind === 'restore' ? workload : `ours-${workload}`)
const { promise: done, resolve } = Promise.withResolvers<void>()
const cpuMs = () => process.cpuUsage().user / 1000 + process.cpuUsage().system / 1000
let seen = 0
let seenWarm = 0
let startedMs = 0
let warmMs = 0

function take(): void {
  if ((++seen & 1023) !== 0) return
  const nowMs = cpuMs()
  if (startedMs === 0) startedMs = nowMs
  if (warmMs === 0 && nowMs - startedMs > warmUpMs) {
    warmMs = nowMs
    seenWarm = seen
  }
  if (warmMs === 0 || nowMs - warmMs < measuredMs) return
  console.log(Math.round((seen - seenWarm) / ((nowMs - warmMs) / 1000)))
  process.exit()
}

const workloads: Record<string, (records: Stream<string, string>) => void> = {
  map: records =>
    records
      .filter(value => value !== '')
      .mapValues(value => value.toUpperCase())
      .to(out),
  count: records =>
    records
      .groupByKey()
      .count('counts')
      .toStream()
      .mapValues(n => `${n}`)
      .to(out),
  window: records =>
    records
      .groupByKey()
      .window(tumbling('1m', { grace: 0 }))
      .count('counts')
      .toStream()
      .map((n, { key }) => [key, `${n}`])
      .to(out),
  exact: records => workloads.window!(records),
  join: records =>
    records.join('join', load.stream(right), within('1s', { grace: 0 }), (a, b) => a + b).to(out),
}
if (kind === 'restore') load.stream(topic('empty', { value: text })).toTable('state')
else if (kind === 'build')
  load
    .stream(topic(`rows-${rowCount}`, { value: text }))
    .peek(() => ++seen === Number(rowCount) && resolve())
    .groupByKey()
    .reduce('state', (_, row) => row)
else workloads[workload]!(load.stream(left).peek(take))

const beganMs = cpuMs()
let restored = 0
const running = await load.start({
  bootstrapServers,
  state: { folder },
  guarantee: workload === 'exact' ? 'exactly-once' : 'at-least-once',
  onEvent: ({ type }) => {
    if (type !== 'restored' || kind !== 'restore' || ++restored < 2) return
    console.log((cpuMs() - beganMs) / 1000)
    resolve()
  },
})
await Promise.race([done, running.done])
await running.close()
if (kind === 'build') {
  const [, writtenBytes] = /^write_bytes: (\d+)/m.exec(readFileSync('/proc/self/io', 'utf8'))!
  console.log(`${(cpuMs() - beganMs) / 1000} ${writtenBytes} ${process.resourceUsage().maxRSS * 1024}`)
}
