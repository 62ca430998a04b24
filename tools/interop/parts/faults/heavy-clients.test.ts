// Runs the same heavy but legitimate clients against our servers and against Apache's, and prints how long each
// takes. All servers are processes that this test starts on this machine.
//
//   CLIENTS='lag'     a regular expression that selects clients by their titles
//   CONDITIONS='thin' the same for the conditions
//   SERVERS=ours      runs only one side: ours or apache
import assert from 'node:assert/strict'
import { after, type TestContext, test } from 'node:test'
import { withoutGcc } from '../../../../packages/test-support/src/lost-wakeup.ts'
import { type Observed, observe, type Servers } from '../../comparison/careless/careless-client.ts'
import { startKafkaCluster } from '../../comparison/careless/kafka-cluster.ts'
import { TurnRecords } from '../../comparison/careless/turns.ts'
import { startEnsemble } from '../../comparison/careless/zookeeper.ts'
import type { HeavyClient } from '../../comparison/heavy/heavy-client.ts'
import { heavyKafkaClients } from '../../comparison/heavy/kafka.ts'
import { SlowFlush } from '../../comparison/heavy/slow-flush.ts'
import { ThinLink } from '../../comparison/heavy/thin-link.ts'
import { heavyZooKeeperClients } from '../../comparison/heavy/zookeeper.ts'
import { without } from '../../peers.ts'

const { CLIENTS = '', CONDITIONS = '', SERVERS } = process.env
const maxTurnMs = 200

const conditions = ['plain', 'thin link', 'slow flush'].filter(name => new RegExp(CONDITIONS).test(name))
const isSelected = ({ title }: { title: string }) => new RegExp(CLIENTS).test(title)
assert.ok(
  conditions.length > 0 && [...heavyZooKeeperClients, ...heavyKafkaClients].some(isSelected),
  'CLIENTS and CONDITIONS must match a client in comparison/heavy/, and a condition',
)

const head = ['client', 'condition', 'servers', 'duration (s)', 'longest turn (ms)', 'its own failure']
const lineOf = (cells: readonly unknown[]) => `| ${cells.join(' | ')} |`
const rows: string[] = []
const turns = new TurnRecords()

after(() => {
  turns[Symbol.dispose]()
  if (rows.length > 0) console.log([lineOf(head), lineOf(head.map(() => '---')), ...rows.sort()].join('\n'))
})

/** Durations are only printed, because a test must not depend on the machine's speed. */
async function measure(stage: Observed, servers: Servers, names: string[], work: () => Promise<unknown>) {
  let durationMs = Number.NaN
  const { hasFailedOver, errors, longestTurnMs, ownFailure } = await observe(stage, turns, async () => {
    const startedMs = performance.now()
    await work()
    durationMs = performance.now() - startedMs
  })
  const turn = servers === 'ours' ? Math.round(longestTurnMs) : ''
  rows.push(
    lineOf([...names, servers, (durationMs / 1000).toFixed(1), turn, ownFailure?.split('\n')[0] ?? '']),
  )
  console.log(rows.at(-1))
  if (servers === 'apache') return
  if (hasFailedOver || errors.length > 0 || ownFailure !== null) console.log(stage.warnings())
  assert.deepEqual(
    { hasFailedOver, errors, ownFailure },
    { hasFailedOver: false, errors: [], ownFailure: null },
  )
  assert.ok(longestTurnMs <= maxTurnMs, `a turn took ${longestTurnMs} ms of CPU time`)
}

async function compare<Stage extends Observed>(
  t: TestContext,
  servers: Servers,
  clients: readonly HeavyClient<Stage>[],
  start: (stack: AsyncDisposableStack) => Promise<Stage>,
) {
  await using stack = new AsyncDisposableStack()
  const slowFlush = stack.use(new SlowFlush())
  const stage = await start(stack)
  const link = stack.use(await ThinLink.to(stage.port))
  for (const client of clients.filter(isSelected)) {
    let prepared: ((port: number) => Promise<unknown>) | null = null
    for (const condition of conditions) {
      await t.test(`a client ${client.title} (${condition})`, async () => {
        if (prepared === null || client.consumesData) prepared = await client.prepare(stage)
        const work = prepared
        using _ = condition === 'slow flush' ? slowFlush.begin() : null
        const port = condition === 'thin link' ? link.port : stage.port
        await measure(stage, servers, [client.title, condition], () => work(port))
      })
    }
  }
}

for (const servers of ['ours', 'apache'] as const) {
  const isOtherSide = (SERVERS ?? servers) !== servers
  const skip =
    (isOtherSide && 'SERVERS names the other side') ||
    withoutGcc ||
    (servers === 'apache' && without('apache-3.9'))

  if (heavyZooKeeperClients.some(isSelected))
    test(`an ensemble serves heavy clients (${servers})`, { skip }, t =>
      compare(t, servers, heavyZooKeeperClients, stack =>
        startEnsemble(stack, servers, { enforceQuota: 'true' }),
      ),
    )

  if (heavyKafkaClients.some(isSelected))
    test(`brokers serve heavy clients (${servers})`, { skip }, t =>
      compare(t, servers, heavyKafkaClients, stack => startKafkaCluster(stack, servers)),
    )
}
