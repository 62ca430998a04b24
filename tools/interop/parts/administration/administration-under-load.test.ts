import assert from 'node:assert/strict'
import { test } from 'node:test'
import { InspectableCluster } from '../../../../packages/test-support/src/inspectable-cluster.ts'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { BrokerProcess, until } from '../../brokers.ts'
import { classpath, without } from '../../peers.ts'
import { pathOf, Worker } from '../../programs.ts'

// Everyday administration on three brokers, while a producer writes and a consumer reads: once on Vivarium's
// and once on Apache's. Users must get the same responses, and no more records may be lost, repeated or
// delayed.

const skip = without('apache-3.9')

/** Counts of written and read records. `doubled` counts records that the consumer got twice. */
interface Load {
  written: number
  lost: number
  doubled: number
  longestMs: number
  /** Errors that reached the application, with their counts. */
  errors: string
}

const settings = [
  'offsets.topic.replication.factor=3',
  'log.retention.check.interval.ms=500',
  'log.initial.task.delay.ms=500',
  'controlled.shutdown.retry.backoff.ms=500',
  'auto.leader.rebalance.enable=false',
  'auto.create.topics.enable=false',
  'replica.lag.time.max.ms=5000',
  // No broker is killed, and Apache's broker exits if a busy machine lets its session expire during startup.
  'zookeeper.session.timeout.ms=30000',
]

class Story implements AsyncDisposable {
  readonly answers: string[] = []
  readonly #kind: 'ours' | 'apache'
  readonly #brokers: readonly BrokerProcess[]
  readonly #user: Worker
  readonly #parts: AsyncDisposableStack

  private constructor(
    kind: 'ours' | 'apache',
    brokers: readonly BrokerProcess[],
    parts: AsyncDisposableStack,
  ) {
    this.#kind = kind
    this.#brokers = brokers
    this.#parts = parts
    const bootstrap = brokers.map(({ address }) => address).join(',')
    const program = ['-cp', classpath('apache-3.9'), pathOf('programs/Administrator.java'), bootstrap]
    this.#user = parts.use(new Worker('java', [...shortLived, '-Xmx256m', ...program]))
  }

  static async begin(kind: 'ours' | 'apache'): Promise<Story> {
    await using parts = new AsyncDisposableStack()
    const { zooKeeperConnect } = parts.use(await InspectableCluster.start(0))
    const brokers: BrokerProcess[] = []
    for (const id of [0, 1, 2])
      brokers.push(parts.use(await BrokerProcess.configure(id, zooKeeperConnect, settings)))
    const story = new Story(kind, brokers, parts.move())
    await Promise.all([0, 1, 2].map(id => story.start(id)))
    return story
  }

  start(id: number): Promise<void> {
    const broker = this.#brokers[id]!
    return this.#kind === 'ours' ? broker.startOurs() : broker.startApache()
  }

  stop(id: number): Promise<void> {
    return this.#brokers[id]!.stop()
  }

  /** Runs a command and returns its output. */
  async #ask(command: string): Promise<string> {
    const { lines } = this.#user
    const before = lines.length
    this.#user.tell(command)
    await until(
      () => lines.length > before || this.#user.hasEnded,
      () => `no answer to ${command}`,
    )
    return lines[before]?.replace('answer: ', '') ?? 'the program has ended'
  }

  async tell(...commands: string[]): Promise<void> {
    for (const command of commands) this.answers.push(`${command}: ${await this.#ask(command)}`)
  }

  /** Repeats a command until its output is as expected. */
  async see(command: string, expected: string): Promise<void> {
    let answer = ''
    await until(
      async () => {
        answer = await this.#ask(command)
        return answer === expected
      },
      () =>
        `${this.#kind}: ${command} gives ${answer}, not ${expected}\n${this.#brokers.map(({ output }) => output.slice(-3000)).join('\n----\n')}`,
    )
  }

  /** Ends the load and returns its counts. */
  async end(): Promise<Load> {
    await this.#ask('stop')
    const { lines } = this.#user
    await until(
      () => lines.at(-1)!.includes('{'),
      () => 'the load does not end',
    )
    return JSON.parse(lines.at(-1)!.replace('answer: ', ''))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync()
  }
}

async function administer(kind: 'ours' | 'apache'): Promise<{ answers: readonly string[]; load: Load }> {
  await using story = await Story.begin(kind)
  await story.tell('place ledger 0,1,2', 'create ledger 3 3', 'partitions ledger 3', 'load')
  await story.tell('partitions ledger 2', 'partitions nowhere 2', 'create archive 0 3', 'create archive 1 4')

  // Records are deleted by a command, and by retention.
  await story.tell('place archive 0,1,2 segment.bytes=20000', 'fill archive 2000', 'range archive 0')
  await story.tell('trim archive 0 500', 'trim archive 0 5000', 'range archive 0')
  await story.tell('set archive retention.ms=1', 'set archive retention.ms=x', 'set nowhere retention.ms=1')
  await story.see('range archive 0', '2000 to 2000')

  // Partitions are reassigned.
  await story.tell('place parcel 0,1', 'fill parcel 1000', 'move parcel 0 2,1', 'cancel ledger 0')
  await story.see('shape parcel', '2,1 isr 2')
  await story.tell('moves', 'move parcel 0 7', 'move parcel 5 1', 'move parcel 0 1,1', 'range parcel 0')

  // A topic is deleted and created again under the same name.
  await story.tell('delete archive', 'delete nowhere')
  await story.see('topics', '[ledger, parcel]')
  // The name is free once every broker has deleted the topic.
  await story.see('place archive 2,1,0', 'ok')
  await story.tell('fill archive 10', 'range archive 0')

  // All brokers restart, one after another.
  for (const id of [0, 1, 2]) {
    await story.stop(id)
    await story.start(id)
    await story.see('shape archive', '2,1,0 isr 3')
    await story.see('shape parcel', '2,1 isr 2')
  }

  // Leaders are elected, and a broker returns whose records were deleted in the meantime.
  await story.tell('leader archive', 'elect PREFERRED archive 0', 'leader archive')
  await story.tell('elect PREFERRED archive 0', 'elect UNCLEAN archive 0', 'elect PREFERRED nowhere 0')
  await story.tell('place wreck 1,2', 'fill wreck 10')
  await story.stop(2)
  await story.tell('fill archive 1000', 'trim archive 0 600', 'fill wreck 5')

  // The last complete replica fails, and an administrator chooses to continue without it.
  await story.stop(1)
  await story.start(2)
  await story.see('shape archive', '2,1,0 isr 2')
  await story.tell('elect PREFERRED archive 0', 'leader archive', 'range archive 0')
  await story.see('leader wreck', 'none')
  await story.tell('elect PREFERRED wreck 0', 'elect UNCLEAN wreck 0')
  await story.see('leader wreck', '2')
  await story.tell('range wreck 0')
  await story.start(1)
  await story.see('shape wreck', '1,2 isr 2')
  await story.tell('elect PREFERRED wreck 0', 'range wreck 0', 'fill wreck 1')
  return { answers: story.answers, load: await story.end() }
}

test('administration gives the same responses as on Apache’s brokers, and disturbs clients no more', {
  skip,
}, async t => {
  const ours = await administer('ours')
  const theirs = await administer('apache')
  t.diagnostic(`ours:     ${JSON.stringify(ours.load)}`)
  t.diagnostic(`Apache’s: ${JSON.stringify(theirs.load)}`)
  assert.deepEqual(ours.answers, theirs.answers)
  const { lost, doubled, errors } = ours.load
  assert.deepEqual({ lost, errors }, { lost: 0, errors: '{}' })
  assert.ok(doubled <= theirs.load.doubled, `the consumer got ${doubled} records twice`)
})
