// Backs up real processes to SeaweedFS, restores them, and reports the costs.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Producer } from '@vivarium/kafka-client'
import { audit, createBank, startBookkeeper, teller } from '../../../../packages/backup/test/bank.ts'
import { readAll } from '../../../../packages/test-support/src/simulation/backup-stage.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { without } from '../../peers.ts'
import { java, linesOf } from '../../programs.ts'
import { cli, env, fill, megabytes, startSite, vivarium } from '../../recovery-site.ts'
import { openBucket, startSeaweed } from './bucket.ts'

const skip = without('apache-3.9', 'seaweedfs')
const backups = Number(process.env.BACKUPS ?? 10)
const placeAt = (endpoint: string) => ['--backup', 's3://records/prod', '--s3-endpoint', endpoint]

test(`${backups} backups of a bank workload, taken while brokers are killed, each restore to consistent balances`, {
  skip,
}, async t => {
  await using parts = new AsyncDisposableStack()
  const place = placeAt(await startSeaweed(parts))
  const ids: string[] = []
  {
    await using site = await startSite([1, 2, 3])
    await createBank(site.cluster)
    let isOpen = true
    const tellers = [0, 1, 2].map(id => teller(site.options, `teller-${id}`, () => isOpen))
    const bookkeeper = await startBookkeeper(site.options)
    try {
      while (ids.length < backups) {
        const victim = site.brokers[ids.length % 3]!
        const crash = delay(500 + 300 * ids.length)
          .then(() => victim.kill())
          .then(() => victim.startOurs())
        ids.push((await vivarium('backup', ...site.addresses, ...place).finally(() => crash)).id)
      }
    } finally {
      isOpen = false
      await Promise.all([...tellers, bookkeeper.close()])
    }
  }
  for (const id of ids) {
    await using site = await startSite([7])
    await vivarium('restore', ...site.addresses, ...place, '--backup-id', id, '--execute')
    t.diagnostic(`${id}: ${await audit(site.options)} entries`)
  }
})

test(`${megabytes} MB are restored after the loss of all disks, and a Java consumer resumes at its committed offset`, {
  skip,
}, async t => {
  await using parts = new AsyncDisposableStack()
  const endpoint = await startSeaweed(parts)
  const [place, bucket] = [placeAt(endpoint), await openBucket(endpoint)]
  const consume = async (bootstrapServers: string) => {
    const line = `--bootstrap-server ${bootstrapServers} --topic jobs --group java --from-beginning --max-messages 3`
    return linesOf(
      await java('apache-3.9', 'org.apache.kafka.tools.consumer.ConsoleConsumer', line.split(' ')),
    )
  }
  {
    await using site = await startSite([1, 2, 3])
    const backUp = () => vivarium('backup', ...site.addresses, ...place)
    await createBank(site.cluster)
    await new Admin(site.cluster).createTopics(['jobs', 'probe'].map(name => ({ name, partitions: 1 })))
    const producer = new Producer(site.cluster)
    await producer.send([...'abcdef'].map(value => ({ topic: 'jobs', value })))
    assert.deepEqual(await consume(site.options.bootstrapServers), [...'abc'])
    await fill(site.cluster, megabytes / 5)
    const logCount = async () =>
      (await bucket.list('prod/generations/0/big')).filter(name => name.endsWith('.log')).length
    const killed = spawn(
      process.execPath,
      [...cli, 'backup', ...site.addresses, ...place, '--throttle', '8000000'],
      { env, stdio: 'ignore' },
    )
    await until(async () => (await logCount()) > 0, 'the backup stores nothing', 120_000).finally(() =>
      killed.kill('SIGKILL'),
    )
    await once(killed, 'exit')
    const resumed = await backUp()
    assert.ok(resumed.copiedBytes < resumed.sizeBytes)
    t.diagnostic(`after a kill: ${resumed.copiedBytes} of ${resumed.sizeBytes} bytes, ${resumed.cost}`)

    await fill(site.cluster, (4 * megabytes) / 5)
    const measure = async <T>(name: string, task: Promise<T>) => {
      let isOpen = true
      const watched = task.finally(() => {
        isOpen = false
      })
      const commits = teller(site.options, 'teller', () => isOpen)
      const times: number[] = []
      for (; isOpen; await delay(5)) {
        const startMs = performance.now()
        await producer.send([{ topic: 'probe', value: 'x' }])
        times.push(performance.now() - startMs)
      }
      const p99 = times.sort((a, b) => a - b)[Math.floor(times.length * 0.99)]!
      t.diagnostic(
        `${name}: p99 ${p99.toFixed(1)} ms, longest commit ${Math.max(...(await commits)).toFixed()} ms`,
      )
      return watched
    }
    await measure('warm-up', delay(5_000))
    await measure('before', delay(15_000))
    const full = await measure('during the backup', backUp())
    await measure('after', delay(15_000))
    t.diagnostic(`${full.copiedBytes} bytes, ${full.cost}`)

    const known = new Set(await bucket.list(''))
    await fill(site.cluster, megabytes / 100)
    await backUp()
    let addedBytes = 0
    for (const name of await bucket.list(''))
      if (!known.has(name)) addedBytes += (await bucket.get(name, 0, 1e8)).length
    t.diagnostic(`after 1 % of new data: ${((100 * addedBytes) / full.sizeBytes).toFixed(2)} %`)
    assert.ok(addedBytes <= 0.02 * full.sizeBytes)
  }
  await using site = await startSite([11, 12, 13])
  t.diagnostic(`restore: ${(await vivarium('restore', ...site.addresses, ...place, '--execute')).cost}`)
  assert.equal(await site.countRecords(), megabytes * 101)
  assert.deepEqual(await consume(site.options.bootstrapServers), [...'def'])
})

test('an Apache broker without transactions can be backed up, but a restore to it is rejected', {
  skip,
}, async () => {
  await using parts = new AsyncDisposableStack()
  const place = placeAt(await startSeaweed(parts))
  await using apache = await startSite([1], 'startApache')
  await fill(apache.cluster, 2)
  await vivarium('backup', ...apache.addresses, ...place)
  await assert.rejects(
    vivarium('restore', ...apache.addresses, ...place, '--execute'),
    /Broker 1 cannot restore/,
  )
  await using ours = await startSite([1])
  await vivarium('restore', ...ours.addresses, ...place, '--execute')
  assert.equal((await readAll(ours.cluster, 'big')).length, 200)
})
