// Evaluates access logs by service and hour, up to the end of their topic, as StreamsLoad.java does for Kafka Streams.
// Arguments: bootstrap servers, workload (`lines-COUNT` or `report-COUNT`), state folder. Prints the CPU seconds from
// the start to the end of the shutdown, and the peak memory.
import assert from 'node:assert/strict'
import {
  app,
  count,
  distinctCount,
  json,
  percentiles,
  summary,
  text,
  topic,
  tumbling,
} from '@vivarium/streams'

interface Line {
  time: string
  service: string
  ms: number
  user: string
}

const [bootstrapServers, workload, folder] = process.argv.slice(2) as [string, string, string]
const [kind, lineCount] = workload.split('-')
const logs = app(`ours-${workload}`)
const hours = logs
  .stream(topic('access-logs', { value: json<Line>() }))
  .groupBy(line => line.service)
  .window(tumbling('1h', { emit: 'close' }))
const report = summary({
  lines: count(),
  ms: percentiles([50, 99], (line: Line) => line.ms),
  users: distinctCount((line: Line) => line.user),
})
const rows =
  kind === 'report'
    ? hours.aggregate('report', report)
    : hours.count('counts').mapValues(lines => ({ lines }))
let counted = 0
rows
  .toStream()
  .peek(({ lines }) => {
    counted += lines
  })
  .map((row, { key }) => [key, JSON.stringify(row)])
  .to(topic('out', { value: text }))

const began = process.cpuUsage()
const running = await logs.start({ bootstrapServers, state: { folder }, untilEnd: true })
await running.done
assert.equal(counted, Number(lineCount))
const { user, system } = process.cpuUsage(began)
console.log(`${(user + system) / 1e6} ${process.resourceUsage().maxRSS * 1024}`)
