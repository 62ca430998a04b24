// Counts the entries in a folder of log files by hour and level, prints the result, and exits. The files may cover the
// same hours, because a run to the end of its input takes records in any order.
import { randomUUID } from 'node:crypto'
import { addAbortListener } from 'node:events'
import { createReadStream, existsSync, readdirSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { Admin, Cluster, Producer, readTopics } from 'vivarium/kafka'
import { app, json, text, topic, tumbling } from 'vivarium/streams'
import { bootstrapServers, dataFolder } from '../shared/environment.ts'
import { createTopics } from '../shared/launch.ts'
import { continuesEntry, parse } from './entries.ts'

const folder = resolve(process.argv[2] ?? dataFolder('logs'))
const isFolder = existsSync(folder) && statSync(folder).isDirectory()
const isLog = (name: string) => /\.(log[.\d-]*|jsonl)$/.test(name) && statSync(join(folder, name)).isFile()
const names = isFolder ? readdirSync(folder) : []
const files = names.filter(isLog)
if (files.length === 0) {
  console.error(`${folder} has no *.log or *.jsonl files. Name a folder that has some.`)
  process.exit(2)
}

// Each count is an application of its own, whose topics all begin with its id.
const id = `log-count-${randomUUID().slice(0, 8)}`
const levels = topic(`${id}-levels`, { value: text })
const counts = topic(`${id}-counts`, { value: json<{ startMs: number; entries: number }>() })
const counting = app(id)
counting
  .stream(levels)
  .groupBy(level => level)
  .window(tumbling('1h', { emit: 'close' }))
  .count('hourly')
  .toStream()
  .map((entries, { key, start }) => [key, { startMs: start, entries }])
  .to(counts)

const interruption = new AbortController()
process.on('SIGINT', () => interruption.abort())
const { signal } = interruption
let undated = 0

await createTopics(levels, counts)
await using cluster = new Cluster({ bootstrapServers })
try {
  for (const name of files) await load(join(folder, name))
  const running = await counting.start({ bootstrapServers, state: 'memory', untilEnd: true })
  addAbortListener(signal, () => void running.close())
  await running.done
  signal.throwIfAborted()
  await print()
} catch (error) {
  if (!signal.aborted) throw error
  process.exitCode = 130
} finally {
  const admin = new Admin(cluster)
  await admin.deleteTopics((await admin.listTopics()).filter(name => name.startsWith(id)))
}

async function load(path: string): Promise<void> {
  await using producer = new Producer(cluster)
  let records: { topic: string; value: string; timestampMs: number }[] = []
  for await (const line of createInterface(createReadStream(path))) {
    signal.throwIfAborted()
    if (line.trim() === '' || continuesEntry(line)) continue
    const nowMs = Date.now()
    const { level, atMs } = parse(line, nowMs)
    if (atMs === nowMs) undated++
    if (records.push({ topic: levels.name, value: level, timestampMs: atMs }) < 10_000) continue
    await producer.send(records)
    records = []
  }
  await producer.send(records)
}

async function print(): Promise<void> {
  const hours = new Map<string, Record<string, number>>()
  for await (const records of readTopics(cluster, [{ topic: counts }], { untilEnd: true }))
    for (const { key: level, value } of records) {
      const hour = new Date(value!.startMs).toISOString().replace(':00.000', '')
      hours.set(hour, { info: 0, warn: 0, error: 0, ...hours.get(hour), [level!]: value!.entries })
    }
  console.table(Object.fromEntries([...hours].sort(([a], [b]) => a.localeCompare(b))))
  const total = [...hours.values()].flatMap(Object.values).reduce((sum, entries) => sum + entries, 0)
  console.log(`${total} entries in ${files.length} files`)
  if (undated > 0)
    console.log(`${undated} of them have no date that entries.ts can read, and count in the current hour.`)
  const skipped = names.filter(name => !files.includes(name))
  if (skipped.length > 0)
    console.log(`Skipped, because they are not *.log or *.jsonl files: ${skipped.join(', ')}`)
}
