// `KILLS=50 SEED=7` kills more often, and at other moments.
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { Chance } from '@vivarium/simulator'
import { until } from '../../test-support/src/until.ts'
import { int64, type StreamsEvent } from '../src/index.ts'
import { startBrokers } from './brokers.ts'

const kills = Number(process.env.KILLS ?? 6)
const keys = Array.from({ length: 2_000 }, (_, i) => `key-${i}`)

test('after kill -9 at random moments, results are exact, and only the last commit is restored', async t => {
  await using servers = await startBrokers()
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  const admin = new Admin(cluster)
  await admin.createTopics(['kill-input', 'kill-counts'].map(name => ({ name, partitions: 2 })))
  await using producer = new Producer(cluster)
  const folder = await mkdtemp(join(tmpdir(), 'kills-'))
  t.after(() => rm(folder, { recursive: true }))
  const chance = new Chance(Number(process.env.SEED ?? 1))
  const send = (some: readonly string[]) =>
    producer.send(some.map(key => ({ topic: 'kill-input', key, value: '' })))
  const committed = async () =>
    (await admin.listConsumerGroupOffsets('killed')).reduce((sum, { offset }) => sum + offset, 0)

  /** Never changed again, so any restore of more than `keys` has read them from the changelog. */
  const settled = Array.from({ length: 10_000 }, (_, i) => `settled-${i}`)
  const restarts: string[] = []
  let rounds = 0
  for (let run = 0; run <= kills; run++) {
    await send(run === 0 ? settled : [])
    for (let i = 0; i < 3; i++, rounds++) await send(keys)
    const child = fork(new URL('./killed-app.ts', import.meta.url), [`${servers.bootstrap}`, folder], {
      execArgv: [],
    })
    const exit = once(child, 'exit')
    const events: (StreamsEvent | { type: 'processing'; ms: number })[] = []
    child.on('message', event => events.push(event as StreamsEvent))
    try {
      const { ms } = await until(() => events.find(event => event.type === 'processing'))
      const total = settled.length + rounds * keys.length
      if (run === 0 || run === kills) await until(async () => (await committed()) === total)
      // A further commit makes sure that the one before has reached the disk.
      if (run === 0) {
        await send(keys)
        rounds++
        await until(async () => (await committed()) > total)
      }
      await delay(chance.between(0, 400))
      const restored = events.reduce((sum, event) => sum + (event.type === 'restored' ? event.records : 0), 0)
      assert.ok(restored <= keys.length, `${restored} records restored`)
      restarts.push(`${Math.round(ms)} ms, ${restored} restored`)
    } finally {
      child.kill('SIGKILL')
      await exit
    }
  }
  t.diagnostic(`from the start of each process to its first result: ${restarts.join('; ')}`)

  const counts = new Map<string, number[]>()
  const options = { untilEnd: true, isReadCommitted: true }
  for await (const records of readTopics(cluster, [{ topic: 'kill-counts', last: Infinity }], options))
    for (const { key, value } of records)
      counts.set(`${key}`, [...(counts.get(`${key}`) ?? []), int64.deserialize(value!, 0, 8)])
  const exact = Array.from({ length: rounds }, (_, i) => i + 1)
  for (const key of keys) assert.deepEqual(counts.get(key), exact, key)
  for (const key of settled) assert.deepEqual(counts.get(key), [1], key)
})
