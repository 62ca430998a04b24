import assert from 'node:assert/strict'
import { World } from '@vivarium/simulator'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import {
  configFor,
  ensembleOf,
  type Member,
  serverLine,
} from '../../../test-support/src/simulation/ensemble.ts'

export interface EmptyMajority {
  /** How many leaders the survivor's ensemble has had; 0 for a standalone server. */
  epochs: number
  /** How many znodes clients create on the two empty servers before the survivor returns. */
  foreignZnodes: number
}

export const ownZnodes = 10

export async function withClient(
  world: World,
  { host }: Member,
  use: (client: ZooKeeper) => Promise<unknown>,
) {
  const client = clientOn('10.0.1.1', world, `${host}:2181`)
  await during(world, use(client))
  await during(world, client.close())
  world.machine('10.0.1.1').kill()
}

export async function bootAll(world: World, members: readonly Member[]): Promise<void> {
  for (const member of members) member.boot()
  await world.until('they serve', 30_000, () => members.every(({ isServing }) => isServing))
}

/**
 * Two servers with empty disks elect a leader before the only one with data returns. That one must keep its
 * znodes, and following the advice of the refusal must bring them to all three.
 */
export async function runEmptyMajority(
  seed: number,
  { epochs, foreignZnodes }: EmptyMajority,
): Promise<World> {
  const world = new World(seed)
  const { members } = ensembleOf(3, world)
  const [survivor, ...others] = members as [Member, Member, Member]
  const fill = (member: Member, count: number, data: string) =>
    withClient(world, member, async client => {
      for (let i = 0; i < count; i++) await client.create(i === 0 ? '/app' : `/app/${i}`, data)
    })
  const wipeOthers = () => {
    for (const member of others) {
      member.kill()
      world.machine(member.host).disk.replace('/data/version-2')
    }
  }
  const hasData = ({ server }: Member) =>
    String(server!.tree.nodes.get(`/app/${ownZnodes - 1}`)?.data) === 'own'

  if (epochs === 0) survivor.configure(configFor(1, []))
  for (let epoch = 0; epoch < Math.max(1, epochs); epoch++) {
    for (const member of members) member.kill()
    await bootAll(world, epochs === 0 ? [survivor] : members)
  }
  await fill(survivor, ownZnodes, 'own')
  await world.pass(500)
  survivor.kill()
  wipeOthers()
  await bootAll(world, others)
  if (foreignZnodes > 0) await fill(others[0], foreignZnodes, 'foreign')
  survivor.configure(configFor(1, [1, 2, 3].map(serverLine)))
  survivor.boot()
  await world.pass(5_000)

  // With a newer epoch, the survivor wins the next election. If the others then refuse it, it waits for them
  // until `initLimit`.
  const haveAllData = () => members.every(member => member.isServing && hasData(member))
  const refusing = () => members.find(({ server }) => server!.view.problems().length > 0)
  await world.until('a server refuses its leader', 10_000, () => haveAllData() || refusing() !== undefined)
  if (!haveAllData()) {
    assert.match(refusing()!.server!.view.notReadyBecause().join(), /lacks committed data: .* Fix: /)
    wipeOthers()
    for (const member of others) await bootAll(world, [member])
  }
  assert.deepEqual(members.map(hasData), [true, true, true])
  return world
}
