// An operator gets a queue past its bad jobs, in the dashboard.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, JobQueue, Producer } from '@vivarium/kafka-client'
import { until } from '../../../test-support/src/until.ts'
import {
  assertFits,
  barriers,
  keepPicture,
  launchBrowser,
  openPage,
  shows,
  withoutBrowser as skip,
} from '../browser.ts'
import { RunningCluster } from '../running-cluster.ts'

test('failing jobs are moved, dropped and replayed, and each good job is done once', { skip }, async () => {
  await using servers = await RunningCluster.startWithoutTimingAlerts('--servers', '1', '--brokers', '1')
  await using kafka = new Cluster({ bootstrapServers: servers.bootstrapServers[0]!, logger: false })
  await using producer = new Producer(kafka)
  await new Admin(kafka).createTopics([{ name: 'mails', partitions: 1 }])
  await producer.send(Array.from({ length: 20 }, (_, n) => ({ topic: 'mails', value: `mail ${n}` })))
  await using queue = new JobQueue(kafka, { groupId: 'postmen', topics: ['mails'] })
  const done: string[] = []
  void queue.eachJob(({ offset, value }) => {
    if ([3, 5, 7, 9].includes(offset)) throw new Error('a bad job')
    done.push(`${value}`)
  })
  await using browser = await launchBrowser()
  const page = await openPage(browser, { viewport: { width: 1280, height: 720 } })
  const openQueue = () => page.goto(`http://127.0.0.1:${servers.dashboardPort}/groups/postmen`)
  const dialog = page.getByRole('dialog')
  const choose = (offset: number) =>
    page.getByRole('button', { name: `Move or drop job ${offset} of mails-0` }).click()
  const moveAndReplay = async (offset: number) => {
    await choose(offset)
    await shows(dialog, `mail ${offset}`)
    await keepPicture(page, 'bad-job-dialog')
    await dialog.getByRole('button', { name: 'Move job' }).click()
    await shows(page, `Moved job ${offset} of mails-0 to dlq.mails`)
    await page.getByRole('link', { name: 'dlq.mails' }).click()
    await shows(page, `mail ${offset}`)
    await page.getByRole('button', { name: 'Replay …' }).click()
    await dialog.getByRole('button', { name: 'Replay' }).click()
  }

  await openQueue()
  await shows(page, 'mails-0@9')
  await shows(page, /3 \(\d+ deliveries\)/)
  await keepPicture(page, 'bad-jobs')
  assert.deepEqual(await barriers(page), [])
  await moveAndReplay(3)
  await shows(page, 'Copied 1 record to mails.')
  await openQueue()
  await moveAndReplay(5)
  await shows(page, 'Copied 1 record to mails. Left out: 1 record that an earlier replay has sent.')
  await keepPicture(page, 'bad-jobs-replayed')

  await page.setViewportSize({ width: 375, height: 720 })
  await openQueue()
  await choose(7)
  await dialog.getByLabel('What to do').selectOption('drop')
  await dialog.getByRole('button', { name: 'Drop job' }).click()
  await shows(page, 'Dropped job 7 of mails-0')
  await assertFits(page)
  await keepPicture(page, 'bad-jobs-narrow')
  await until(() => done.length === 18)
  assert.equal(new Set(done).size, 18)

  await queue.close()
  await openQueue()
  await page.getByRole('button', { name: 'Reset offsets …' }).click()
  await dialog.getByLabel('Reset to').selectOption('shift')
  await dialog.getByLabel('Number').fill('1')
  await shows(dialog, 'This drops 1 unfinished job, and repeats 12 finished jobs.')
  await keepPicture(page, 'bad-jobs-reset')
})
