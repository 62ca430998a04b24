// Traces the system calls of a real broker, because only they show what it has asked of the kernel, and when.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { freePorts } from '../../../test-support/src/free-ports.ts'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { ServerProcess } from '../../../test-support/src/server-process.ts'
import { until } from '../../../test-support/src/until.ts'

const skip = spawnSync('strace', ['true']).status !== 0 && 'needs strace'

/** A system call, with the numbers of the trace's lines at which it began and returned. */
interface Call {
  name: string
  /** The descriptor with its file or socket, such as `23</data/.journal-0>`. */
  target: string
  text: string
  begin: number
  end: number
}

function callsOf(trace: string): Call[] {
  const calls: Call[] = []
  const unfinished = new Map<string, Call>()
  for (const [at, line] of trace.split('\n').entries()) {
    const [, thread = '', text = ''] = /^(\d+) +(.*)/.exec(line) ?? []
    const resumed = text.startsWith('<... ') ? unfinished.get(thread) : undefined
    if (resumed !== undefined) Object.assign(resumed, { text: resumed.text + text, end: at })
    const [, name, target = ''] = /^(\w+)\((\d+<.*?>(?=[,) ]))?/.exec(text) ?? []
    if (name === undefined) continue
    calls.push({ name, target, text, begin: at, end: at })
    unfinished.set(thread, calls.at(-1)!)
  }
  return calls
}

/** Tells what had made the record with this text durable when its response left. */
function durabilityOf(calls: readonly Call[], marker: string): 'journal' | 'segment' | 'nothing' {
  const request = calls.find(({ name, text }) => name === 'read' && text.includes(marker))!
  const response = calls.find(
    ({ name, target, begin }) => name.startsWith('write') && target === request.target && begin > request.end,
  )!
  const earlier = calls.filter(({ end }) => end < response.begin)
  const writes = earlier.filter(({ name, text }) => name.startsWith('pwrite') && text.includes(marker))
  const isSynchronous = ({ target }: Call) =>
    earlier.some(
      ({ name, text }) => name === 'openat' && text.includes('O_DSYNC') && text.endsWith(`= ${target}`),
    )
  if (writes.some(write => write.target.includes('.journal') && isSynchronous(write))) return 'journal'
  const isSynced = (write: Call) =>
    earlier.some(
      ({ name, target, begin }) => name === 'fdatasync' && target === write.target && begin > write.end,
    )
  return writes.some(isSynced) ? 'segment' : 'nothing'
}

test('with the built-in settings, no response leaves before its record is synced', { skip }, async () => {
  await using servers = await InspectableCluster.start(0)
  await using stack = new AsyncDisposableStack()
  const [port] = await freePorts(1)
  const settings = await servers.writeSettings(1, [`listeners=PLAINTEXT://127.0.0.1:${port}`])
  const broker = ServerProcess.start('broker', settings)
  stack.defer(() => broker.stop())
  await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${port}`, logger: { warn: () => {} } })
  await until(
    () => /started/.test(broker.output),
    () => broker.output,
  )
  await new Admin(cluster).createTopics([
    { name: 'synced' },
    { name: 'lazy', configs: { 'flush.messages': '2147483647' } },
  ])

  const traceFile = join(servers.folder, 'trace')
  const traced = 'trace=openat,read,write,writev,pwrite64,pwritev,fdatasync'
  const strace = new ServerProcess('strace', [
    '-f',
    '-yy',
    '-s',
    '400',
    '-e',
    traced,
    '-o',
    traceFile,
    '-p',
    `${broker.pid}`,
  ])
  stack.defer(() => strace.stop())
  await until(
    () => strace.output.includes('attached'),
    () => strace.output,
  )
  const producer = new Producer(cluster)
  const send = (topic: string, marker: string, sizeBytes = 0) =>
    producer.send([{ topic, value: marker.padEnd(sizeBytes) }])
  const small = Array.from({ length: 30 }, (_, i) => `small-${i}.`)
  for (const marker of small) await send('synced', marker)
  await send('synced', 'large.', 500_000)
  await send('lazy', 'lazy.')
  await strace.stop('SIGINT')

  const calls = callsOf(readFileSync(traceFile, 'utf8'))
  assert.deepEqual(new Set(small.map(marker => durabilityOf(calls, marker))), new Set(['segment', 'journal']))
  assert.equal(durabilityOf(calls, 'large.'), 'segment')
  assert.equal(durabilityOf(calls, 'lazy.'), 'nothing')
})
