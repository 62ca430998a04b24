// Plants a TypeError in places from which the product recovers, and expects a simulation to name it.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { flagsThatPlant } from './planting-flags.ts'

/** Each place is a system, a file below `packages/`, and the head of a function in that file. */
const places = [
  ['servers', 'zookeeper-server/src/quorum/following.ts', 'commit: (zxid, entry) => {'],
  ['servers', 'zookeeper-server/src/quorum/learner-handler.ts', '#greet(packet: QuorumPacket): void {'],
  ['brokers', 'broker/src/replication/replica-fetcher.ts', '#fetch(planned: PlannedFetch): Promise<void> {'],
  [
    'clients',
    'kafka-client/src/cluster/topic-watch.ts',
    '#refresh(): Promise<ReadonlyMap<string, number>> {',
  ],
  ['recipes', 'zookeeper-client/src/session.ts', '#sessionAnswer(frame: Buffer): void {'],
  ['streams', 'streams/src/runtime/instance.ts', '#commit(isLast = false): Promise<void> {'],
  ['monitor', 'monitor/src/collect/kafka/broker-prober.ts', 'probe(quorumLeader?: number): Promise<Probe> {'],
] as const

const throwOnce = "if (!globalThis.hasThrown) { globalThis.hasThrown = true; throw new TypeError('planted') }"

for (const [system, file, head] of places)
  test(`the simulation of ${system} names a TypeError that is thrown once in ${file}`, () => {
    const flags = [...flagsThatPlant({ file, right: head, wrong: `${head} ${throwOnce}` })]
    const command = ['tools/simulate.ts', system, '--from', '1', '--seeds', '1']
    const { status, stderr } = spawnSync(process.execPath, [...flags, ...command], { encoding: 'utf8' })
    assert.match(stderr, new RegExp(`TypeError: planted\\n.*${file}`))
    assert.equal(status, 1)
  })
