// `node --conditions=source benchmarks/mirror.ts [megabytes] [partitions]`: measures `vivarium mirror` beside
// MirrorMaker 2, one after the other, from Kafka 4.4 into one of our brokers. Needs Linux and java.
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { temporaryFolder } from '../packages/test-support/src/embedded-server.ts'
import { ServerProcess } from '../packages/test-support/src/server-process.ts'
import { LoneBroker } from '../tools/interop/lone-broker.ts'
import { classpath, fetchPeer } from '../tools/interop/peers.ts'
import { pathOf } from '../tools/interop/programs.ts'

const [megabytes = 1_000, manyPartitions = 10_000] = process.argv.slice(2).map(Number)
const partitions = 6
const value = randomBytes(1_000)
const recordsPerMegabyte = 1_000
/** Long enough to include the checks that the mirror repeats every 30 s. */
const steadySeconds = 35
const timeoutMs = 600_000
const ticksPerSecond = 100

for (const peer of ['apache-4.4', 'mirror-maker'] as const) {
  const problem = await fetchPeer(peer)
  if (problem !== null) throw new Error(problem)
}
await using folder = await temporaryFolder()
await using apache = await LoneBroker.start('apache-4.4', [], { jvmFlags: ['-Xmx2048m'] })
await using ours = await LoneBroker.start('ours')
// The producer would warn of each new partition whose leader is not ready yet.
await using source = new Cluster({ bootstrapServers: apache.address, retryForMs: timeoutMs, logger: false })
await using target = new Cluster({ bootstrapServers: ours.address, retryForMs: timeoutMs })

/** A program that copies the topics whose names begin with `topic`, and a producer for the first of them. */
class Copier implements AsyncDisposable {
  readonly #process: ServerProcess
  readonly #topic: string
  readonly #producer = new Producer(source, { compression: 'none' })
  #written = 0

  constructor(topic: string, command: string, args: string[]) {
    this.#topic = topic
    this.#process = new ServerProcess(command, args)
  }

  get cpuSeconds(): number {
    const fields = readFileSync(`/proc/${this.#process.pid}/stat`, 'utf8').split(') ')[1]!.split(' ')
    return (Number(fields[11]) + Number(fields[12])) / ticksPerSecond
  }

  get peakMegabytes(): number {
    return Math.round(
      Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${this.#process.pid}/status`, 'utf8'))![1]) / 1_000,
    )
  }

  /** Writes records to the source, and waits until the target has them. */
  async copy(size: number): Promise<void> {
    for (let done = 0; done < size; done++) await this.#write(recordsPerMegabyte)
    await this.untilCopied(this.#topic, this.#written, 200)
  }

  /** Writes 1,000 records/s. Measures the time from an acknowledgement until the target's offsets include it. */
  async lag(): Promise<string> {
    const lags: Promise<number>[] = []
    for (let tick = 0; tick < steadySeconds * 10; tick++) {
      const nextTick = sleep(100)
      await this.#write(100)
      const writtenMs = performance.now()
      lags.push(
        this.untilCopied(this.#topic, this.#written, 20).then(() =>
          Math.round(performance.now() - writtenMs),
        ),
      )
      await nextTick
    }
    const sorted = (await Promise.all(lags)).sort((a, b) => a - b)
    return `lag ${sorted[sorted.length / 2]} ms in the median, ${sorted.at(-1)} ms at most`
  }

  async untilCopied(topic: string, records: number, pollMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs
    for (; !this.#process.hasExited && performance.now() < deadlineMs; await sleep(pollMs)) {
      if (!target.known(topic)?.partitions.length) await target.refresh([topic])
      const all = target.known(topic)?.partitions.map((_, partition) => ({ topic, partition })) ?? []
      const ends = await new Admin(target).listOffsets(all, 'latest')
      if (ends.reduce((sum, { offset }) => sum + offset, 0) >= records) return
    }
    throw new Error(`${topic} is not copied:\n${this.#process.output.slice(-3_000)}`)
  }

  async #write(count: number): Promise<void> {
    for (let at = 0; at < count; at++)
      this.#producer.add(this.#topic, at % partitions, null, value, Date.now())
    await this.#producer.flush()
    this.#written += count
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.stop()
    await this.#producer.close()
  }
}

function report(name: string, result: string): void {
  console.log(`${name}: ${result} (load average ${loadavg()[0]!.toFixed(1)})`)
}

async function measure(name: string, copier: Copier): Promise<void> {
  await copier.copy(megabytes / 10)
  report(name, `peak memory ${copier.peakMegabytes} MB after a warm-up of ${megabytes / 10} MB`)
  const cpuSeconds = () => [copier.cpuSeconds, copier.cpuSeconds + ours.cpuSeconds()]
  const before = cpuSeconds()
  await copier.copy(megabytes)
  const [alone, withBroker] = cpuSeconds().map((seconds, at) =>
    Math.round(megabytes / (seconds - before[at]!)),
  )
  report(name, `${alone} MB per CPU second, or ${withBroker} MB with the target's broker`)
  report(name, `peak memory ${copier.peakMegabytes} MB after another ${megabytes} MB`)
  report(name, await copier.lag())
}

async function measureMirrorMaker(): Promise<void> {
  const ownTopics = [
    '',
    'checkpoints.topic.',
    'heartbeats.topic.',
    'offset-syncs.topic.',
    'config.storage.',
    'offset.storage.',
    'status.storage.',
  ]
  const settings = [
    'clusters=old, new',
    `old.bootstrap.servers=${apache.address}`,
    `new.bootstrap.servers=${ours.address}`,
    'old->new.enabled=true',
    'topics=theirs',
    'replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy',
    // The default of 16 KB would make it slower than a tuned installation.
    'new.producer.batch.size=262144',
    ...ownTopics.map(prefix => `${prefix}replication.factor=1`),
  ]
  const file = join(folder.path, 'mirror.properties')
  writeFileSync(file, settings.join('\n'))
  const main = ['org.apache.kafka.connect.mirror.MirrorMaker', file, '--clusters', 'new']
  await using copier = new Copier('theirs', 'java', [
    '-Xms256m',
    '-Xmx2g',
    '-cp',
    classpath('mirror-maker'),
    ...main,
  ])
  await measure('MirrorMaker 2', copier)
}

async function measureMirror(): Promise<void> {
  const args = ['mirror', 'ours*', '--source', apache.address, '--bootstrap-server', ours.address]
  await using copier = new Copier('ours', pathOf('../../bin/vivarium'), args)
  await measure('vivarium mirror', copier)

  const perTopic = 500
  const topics = Array.from({ length: manyPartitions / perTopic }, (_, at) => `ours-${at}`)
  await using producer = new Producer(source, { deliveryTimeoutMs: timeoutMs })
  for (const topic of topics) {
    await new Admin(source).createTopics([{ name: topic, partitions: perTopic }])
    await producer.send(Array.from({ length: perTopic }, (_, partition) => ({ topic, partition, value })))
  }
  for (const topic of topics) await copier.untilCopied(topic, perTopic, 500)
  const name = `vivarium mirror with ${manyPartitions} more partitions`
  for (const size of [megabytes / 10, megabytes]) {
    await copier.copy(size)
    report(name, `peak memory ${copier.peakMegabytes} MB after another ${size} MB`)
  }
  report(name, await copier.lag())
}

await new Admin(source).createTopics(['ours', 'theirs'].map(name => ({ name, partitions })))
await measureMirrorMaker()
await measureMirror()
