// A monitor caches the size and the last bytes of a remote log's current file. A delayed response leaves that
// cache outdated, which must not make the monitor read any line twice.
import assert from 'node:assert/strict'
import { appendFileSync, copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ChannelClient, type FeedRequest } from '@vivarium/log-feed'
import { temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { until } from '../../../test-support/src/until.ts'
import { RemoteLog } from '../../src/collect/log-files/remote-log.ts'
import { FollowedLog } from '../followed-log.ts'

const entry = (number: number) => `2026-11-24 12:00:00,123 [myid:1] - INFO  [main:Writer@1] - ${number}\n`

/** Lets a test decide when the responses to `follow` requests reach the monitor. */
function delayableFeed(t: TestContext) {
  const delayed: (() => void)[] = []
  const feed = {
    isDelaying: false,
    /** The size of the current file in the monitor's cache. */
    cachedBytes: -1,
    /** Starts to delay responses, and resolves when a response is waiting. */
    async delay() {
      feed.isDelaying = true
      await until(() => delayed.length > 0)
    },
    /** Delivers the waiting response, and resolves when the next response is waiting. */
    async deliverResponse() {
      delayed.shift()!()
      await feed.delay()
    },
    resume() {
      feed.isDelaying = false
      delayed.shift()?.()
    },
  }
  const { ask } = ChannelClient.prototype
  async function askWithDelay(this: ChannelClient, request: FeedRequest, timeoutMs: number) {
    if (request.ask !== 'follow') return ask.call(this, request, timeoutMs)
    feed.cachedBytes = request.after?.sizeBytes ?? -1
    const response = await ask.call(this, { ...request, waits: false }, timeoutMs)
    if (feed.isDelaying) await new Promise<void>(deliver => delayed.push(deliver))
    return response
  }
  t.mock.method(ChannelClient.prototype, 'ask', askWithDelay)
  return feed
}

test('a log that has grown beyond its cached size is not mistaken for a truncated log', async t => {
  await using folder = await temporaryFolder()
  const path = join(folder.path, 'zookeeper.log')
  const numbers = Array.from({ length: 30 }, (_, number) => number)
  const entries = (from: number, to: number) => numbers.slice(from, to).map(entry).join('')
  const feed = delayableFeed(t)
  writeFileSync(path, entries(0, 5))
  await using log = new FollowedLog(path, 'an agent')
  using _resume = { [Symbol.dispose]: feed.resume }
  await log.start()
  await log.readUpTo(4)
  // The file is rewritten with more bytes than before, so the monitor caches only the end of the new content.
  await feed.delay()
  copyFileSync(path, `${path}.1`)
  writeFileSync(path, entries(5, 20))
  await feed.deliverResponse()
  await feed.deliverResponse()
  appendFileSync(path, entries(20, 30))
  // Before the cached size is updated, the monitor reads the beginning of the file from the agent.
  const catchingUp = log.catchUp()
  await until(() => log.seen.length >= 19)
  feed.resume()
  await catchingUp
  assert.deepEqual(await log.readUpTo(29), numbers)
  assert.deepEqual(log.gaps, [])
})

for (const [cache, cached, appended] of [
  ['an empty file', '', entry(2) + entry(3)],
  ['the truncated lines', entry(2), entry(3)],
] as const)
  for (const listings of [1, 2, 3])
    test(`no line is repeated if a response arrives after the monitor has listed the files ${listings} time(s) (cached: ${cache})`, async t => {
      await using folder = await temporaryFolder()
      const path = join(folder.path, 'zookeeper.log')
      const copyTruncate = (day: number, content: string) => {
        copyFileSync(path, `${path}.2026-11-0${day}`)
        writeFileSync(path, content)
      }

      const feed = delayableFeed(t)
      writeFileSync(path, entry(0) + entry(1))
      await using log = new FollowedLog(path, 'an agent')
      using _resume = { [Symbol.dispose]: feed.resume }
      await log.start()
      await log.readUpTo(1)
      copyTruncate(1, cached)
      await until(() => feed.cachedBytes === cached.length)
      await feed.delay()
      appendFileSync(path, appended)
      await feed.deliverResponse()
      // The response that is now delayed describes the file with the entries 2 and 3.
      copyTruncate(2, entry(4))

      let listed = 0
      const { rotated } = RemoteLog.prototype
      t.mock.method(RemoteLog.prototype, 'rotated', async function (this: RemoteLog) {
        const paths = await rotated.call(this)
        if (feed.isDelaying && ++listed >= listings) await feed.deliverResponse()
        return paths
      })
      await log.catchUp()
      feed.resume()
      assert.deepEqual(await log.readUpTo(4), [0, 1, 2, 3, 4])
      assert.deepEqual(log.gaps, [])
    })
