// The programs that make.ts and stored-after-crash.thorough.test.ts both run. Stored samples depend on this file,
// so add to a copy of it.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Producer } from '@vivarium/kafka-client'
import { app, type Risk, text, topic, tumbling } from '@vivarium/streams'
import { readAll } from '../../../test-support/src/simulation/backup-stage.ts'
import type { StoredCluster } from '../../../test-support/src/stored-cluster.ts'
import { runCommand } from '../run-command.ts'

export const allBrokers = [1, 2, 3]

const hourMs = 3_600_000

/** Runs a command of `vivarium` on the brokers, and returns its output. The command must succeed. */
export async function vivarium({ bootstrapServers }: StoredCluster, line: string): Promise<string> {
  const [name, ...words] = line.split(' ')
  const argv = [...words, '--bootstrap-server', bootstrapServers]
  const { exitCode, stdout, stderr } = await runCommand(name!, argv, '', { isShortName: true })
  assert.equal(exitCode, 0, stderr)
  return stdout
}

export async function failingJobs(cluster: StoredCluster): Promise<number[]> {
  const jobs: { offset: number }[] = JSON.parse(await vivarium(cluster, 'queues failing postmen --json'))
  return jobs.map(({ offset }) => offset).sort((a, b) => a - b)
}

export async function valuesOf({ kafka }: StoredCluster, name: string): Promise<string[]> {
  return (await readAll(kafka, name)).map(({ value }) => String(value))
}

/** Starts an application that counts visits by the visitor's country and by hour, and writes `COUNTRY COUNT`. */
export function startCounting({ bootstrapServers }: StoredCluster, folder: string, tolerate: Risk[] = []) {
  const counting = app('counting')
  const countries = counting.table(topic('countries', { value: text }))
  counting
    .stream(topic('visits', { value: text }))
    .join('located', countries, (_page, country) => country)
    .groupBy(country => country)
    .window(tumbling('1h'))
    .count('hourly')
    .toStream()
    .map((count, { key }) => [key, `${key} ${count}`])
    .to(topic('counts', { value: text }))
  const state = { folder: join(folder, 'state') }
  return counting.start({ bootstrapServers, state, tolerate, commitEvery: '50ms', logger: false })
}

/** Writes a record whose time is this many hours after the start of 2020. */
export async function sendAt(
  { kafka }: StoredCluster,
  hour: number,
  record: { topic: string; key: string; value: string },
): Promise<void> {
  await using producer = new Producer(kafka)
  await producer.send({ ...record, timestampMs: Date.UTC(2020, 0, 1) + hour * hourMs })
}
