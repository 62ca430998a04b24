import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { Admin, Cluster, Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { until } from '../../test-support/src/until.ts'
import { app, type StartOptions, type StreamsEvent, text, topic } from '../src/index.ts'
import { startBrokers } from './brokers.ts'

// An application begins with exactly the state that its changelog has committed.

const changelog = 'words-counts-changelog'

/** New brokers with the topic `words`, and an application that counts them. */
async function startWords() {
  const stack = new AsyncDisposableStack()
  const { bootstrap: bootstrapServers } = stack.use(await startBrokers())
  const cluster = stack.use(new Cluster({ bootstrapServers }))
  const producer = stack.use(new Producer(cluster))
  await new Admin(cluster).createTopics([{ name: 'words', partitions: 1 }])
  const seen: string[] = []
  const words = app('words')
  words
    .stream(topic('words', { key: text, value: text }))
    .groupByKey()
    .count('counts')
    .toStream()
    .peek((count, word) => seen.push(`${word} ${count}`))
  return {
    cluster,
    start: (options: Partial<StartOptions>) =>
      words.start({ bootstrapServers, commitEvery: '50ms', ...options }),
    /** Sends a word, and returns it with its count. */
    async count(key: string): Promise<string> {
      await producer.send([{ topic: 'words', key, value: '' }])
      await until(
        () => seen.length > 0,
        () => `${key} is not counted`,
      )
      return seen.pop()!
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  }
}

async function newFolder(t: TestContext): Promise<{ folder: string }> {
  const folder = await mkdtemp(join(tmpdir(), 'streams-'))
  t.after(() => rm(folder, { recursive: true, force: true }))
  return { folder }
}

test('local state from another cluster is discarded, however long the changelog is there', async t => {
  const state = await newFolder(t)
  const events: StreamsEvent[] = []
  for (const earlier of [[], [], ['x', 'y', 'z']]) {
    await using words = await startWords()
    for (const word of earlier) {
      await using _elsewhere = await words.start({ state: 'memory' })
      await words.count(word)
    }
    await using _running = await words.start({ state, onEvent: event => events.push(event) })
    assert.equal(await words.count('tea'), 'tea 1')
  }
  const warnings = events.flatMap(event => (event.type === 'warning' ? [event.message] : []))
  assert.equal(warnings.length, 2)
  assert.match(warnings[0]!, /store counts .* words-counts-changelog-0/)
})

test('an application keeps running when its temporary files are cleaned up', async t => {
  const state = await newFolder(t)
  await using words = await startWords()
  const events: StreamsEvent[] = []
  {
    await using _first = await words.start({ state, onEvent: event => events.push(event) })
    assert.equal(await words.count('tea'), 'tea 1')
    await rm(state.folder, { recursive: true })
    // The start of another instance makes the first one list its states.
    await using _other = await words.start({ state: 'memory' })
    await until(
      () => events.filter(({ type }) => type === 'assigned').length > 1,
      () => 'no second assignment',
    )
    assert.equal(await words.count('tea'), 'tea 2')
  }
  assert.deepEqual(
    events.filter(({ type }) => type === 'warning'),
    [],
  )
  await using _second = await words.start({ state })
  assert.equal(await words.count('tea'), 'tea 3')
})

test('the error for an unusable state folder names the folder and the fix', async t => {
  const folder = join((await newFolder(t)).folder, 'a-file')
  await writeFile(folder, '')
  await assert.rejects(
    app('words').start({ bootstrapServers: '127.0.0.1:1', state: { folder } }),
    /cannot write state to .*a-file.words: ENOTDIR.* the option 'state'/,
  )
})

test('with exactly once, restoring waits for the end of a transaction in the changelog', async () => {
  await using words = await startWords()
  const options = { state: 'memory', guarantee: 'exactly-once' } as const
  // Simulates an instance that has crashed, or for a commit whose marker has not reached the changelog yet.
  await using late = new TransactionalProducer(words.cluster, { transactionalId: 'late' })
  {
    await using _first = await words.start(options)
    assert.equal(await words.count('tea'), 'tea 1')
  }
  {
    await using _second = await words.start(options)
    assert.equal(await words.count('tea'), 'tea 2')
    await late.send([{ topic: changelog, key: 'other', value: null }])
    assert.equal(await words.count('tea'), 'tea 3')
  }
  await using third = await words.start({ ...options, queries: {} })
  const hasBegun = async () => {
    const status = await fetch(`http://${third.address}/status`)
    const { running, restoring } = (await status.json()) as Record<string, unknown[]>
    return running!.length + restoring!.length > 0
  }
  await until(hasBegun, () => 'it does not restore')
  await late.abort()
  assert.equal(await words.count('tea'), 'tea 4')
})

test('an application joins with a global table, and closes', async t => {
  await using servers = await startBrokers()
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await using producer = new Producer(cluster)
  await new Admin(cluster).createTopics(['sales', 'prices'].map(name => ({ name, partitions: 1 })))
  await producer.send([
    { topic: 'prices', key: 'tea', value: '4' },
    { topic: 'sales', value: 'tea' },
  ])
  const seen: string[] = []
  const shop = app('shop')
  const prices = shop.globalTable(topic('prices', { key: text, value: text }))
  shop
    .stream(topic('sales', { value: text }))
    .join(
      'priced',
      prices,
      item => item,
      (item, price) => `${item} for ${price}`,
    )
    .peek(sale => seen.push(sale))
  const running = await shop.start({ bootstrapServers: servers.bootstrap, state: await newFolder(t) })
  await until(
    () => seen.length > 0,
    () => 'no sale',
  )
  await running.close()
  assert.deepEqual(seen, ['tea for 4'])
})
