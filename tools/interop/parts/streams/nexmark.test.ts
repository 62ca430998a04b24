// The Nexmark queries must give the same results as SQLite gives for the same events. `EVENTS=600000` tries
// ten times as many events.
import assert from 'node:assert/strict'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess, until } from '../../brokers.ts'
import { answersTo, closedBy, differences, resultsIn } from '../../nexmark/answers.ts'
import { generate, kinds, type NexmarkEvent, write } from '../../nexmark/events.ts'
import { type Query, queries } from '../../nexmark/queries.ts'
import { without } from '../../peers.ts'
import { pathOf, Worker } from '../../programs.ts'

const eventCount = Number(process.env.EVENTS ?? 60_000)
const eventsPerSecond = 500
/** A piece covers less time than the grace period, so its partitions may be written in any order. */
const livePieceSize = 200
const partitions = 3
const all = Object.keys(queries).map(Number) as Query[]
const idOf = (query: Query) => `query-${query}`

interface Rig {
  readonly events: readonly NexmarkEvent[]
  readonly producer: Producer
  /** Starts a process with all queries on the named state folder, and waits until each has a running task. */
  start(folder: string, mode?: 'untilEnd'): Promise<Worker>
}

const scenarios: Record<string, (rig: Rig) => Promise<void>> = {
  live: async ({ events, producer, start }) => {
    await start('a')
    await write(producer, events, livePieceSize)
  },
  'on a backlog': async ({ events, producer, start }) => {
    await write(producer, events, 5_000)
    await start('a')
  },
  'while instances are killed, added and removed': async ({ events, producer, start }) => {
    const rest = [...events]
    const writeSome = () => write(producer, rest.splice(0, Math.ceil(events.length / 6)), livePieceSize)
    await writeSome()
    const first = await start('a')
    await writeSome()
    await first[Symbol.asyncDispose]()
    const [restarted, second] = await Promise.all([start('a'), start('b'), writeSome()])
    await writeSome()
    await second[Symbol.asyncDispose]()
    await Promise.all([start('c'), writeSome()])
    await Promise.all([restarted.stop(), writeSome()])
  },
}

/** It gets no closing bids, and all windows are compared. */
async function untilEnd({ events, producer, start }: Rig): Promise<void> {
  const half = Math.floor(events.length / 2)
  await write(producer, [...events.slice(half), ...events.slice(0, half)], 5_000)
  await (await start('a', 'untilEnd'))[Symbol.asyncDispose]()
  const instance = await start('a', 'untilEnd')
  const unfinished = () => all.filter(query => !instance.lines.includes(`${idOf(query)} done`))
  await until(
    () => unfinished().length === 0,
    () => `the queries ${unfinished()} do not end`,
  )
}
scenarios['to the end of an unsorted backlog, with a kill'] = untilEnd

/** The events end with a much later bid on each partition, which closes all earlier windows. */
async function prepareInput() {
  const generated = await generate(eventCount, eventsPerSecond)
  const closingMs = generated.at(-1)!.timestampMs + 3_600_000
  const value = JSON.stringify({ auction: 1, bidder: 1, price: 1, dateTime: closingMs })
  const closing = Array.from(
    { length: partitions },
    (_, partition): NexmarkEvent => ({ topic: 'bid', partition, key: '1', value, timestampMs: closingMs }),
  )
  return { generated, closing, closingMs, answers: answersTo(all, [...generated, ...closing]) }
}

let input: ReturnType<typeof prepareInput> | undefined

async function compare(
  t: TestContext,
  bootstrapServers: string,
  scenario: (rig: Rig) => Promise<void>,
): Promise<void> {
  input ??= prepareInput()
  const { generated, closing, closingMs, answers } = await input
  await using cluster = new Cluster({ bootstrapServers })
  await new Admin(cluster).createTopics([...kinds, ...all.map(idOf)].map(name => ({ name, partitions })))
  await using producer = new Producer(cluster)
  await using state = await mkdtempDisposable(join(tmpdir(), 'nexmark-'))
  await using stack = new AsyncDisposableStack()
  const instances: Worker[] = []
  const warnings = () =>
    instances.flatMap(({ lines }) => lines.filter(line => line.includes(' warning '))).join('\n')
  const start = async (folder: string, mode = '') => {
    const args = [pathOf('nexmark/instance.ts'), bootstrapServers, join(state.path, folder)]
    const instance = stack.use(new Worker(process.execPath, args))
    instances.push(instance)
    for (const query of all) instance.tell(`${query} ${idOf(query)} ${mode}`)
    await until(
      () =>
        instance.hasEnded ||
        all.every(query =>
          ['restored ', 'done'].some(word => instance.lines.includes(`${idOf(query)} ${word}`)),
        ),
      warnings,
    )
    if (instance.hasEnded) await instance.stop()
    return instance
  }
  await scenario({ events: generated, producer, start })
  const complete = scenario === untilEnd ? answersTo(all, generated) : null
  if (complete === null) await producer.send(closing)

  const expectedOf = (query: Query) => complete?.get(query) ?? closedBy(closingMs - 1, answers.get(query)!)
  const differencesOf = async (query: Query) =>
    differences(expectedOf(query), await resultsIn(cluster, idOf(query), query))
  for (const query of all) {
    assert.ok(expectedOf(query).length > 0)
    let missing: string[] = []
    await until(
      async () => {
        await delay(1_000)
        missing = (await differencesOf(query)).missing
        return missing.length === 0
      },
      () => `query ${query} lacks ${missing.length} results, such as ${missing[0]}\n${warnings()}`,
    )
  }
  await instances.at(-1)!.stop()
  for (const query of all)
    assert.deepEqual(await differencesOf(query), { missing: [], surplus: [] }, `query ${query}`)
  assert.doesNotMatch(warnings(), /drops/)
  t.diagnostic(all.map(query => `query ${query}: ${expectedOf(query).length} rows`).join(', '))
}

for (const kind of ['our', "Apache's"])
  for (const [when, scenario] of Object.entries(scenarios))
    test(`the results equal those of SQL ${when}, on ${kind} broker`, {
      skip: without('nexmark', 'apache-3.9'),
    }, async t => {
      await using zookeeper = await Processes.configure(1)
      zookeeper.start(1)
      await using broker = await BrokerProcess.configure(0, `127.0.0.1:${zookeeper.clientPorts[0]}`, [
        'transaction.state.log.replication.factor=1',
        'transaction.state.log.min.isr=1',
        'transaction.state.log.num.partitions=1',
      ])
      await (kind === 'our' ? broker.startOurs() : broker.startApache())
      await compare(t, broker.address, scenario)
    })
