import type { World } from '@vivarium/simulator'
import { calmDisk, expectUp } from '../../../test-support/src/fuzz/target.ts'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { ensembleOf, type Member } from '../../../test-support/src/simulation/ensemble.ts'

export interface EnsembleUnderFire {
  members: readonly Member[]
  leader: Member
  /** Fails unless all members are alive and a client is served. */
  expectWell(): Promise<void>
}

/** Where followers serve observers. */
export const observerMasterPort = 2191

/** Members may authenticate, but need not. */
const users = 'QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };'

/** Starts three members and waits until they serve clients. */
export async function ensembleUnderFire(world: World): Promise<EnsembleUnderFire> {
  const { members, connect } = ensembleOf(3, world, {
    snapCount: 3_000,
    'extensions.enabled': 'true',
    observerMasterPort,
    'java.security.auth.login.config': '/jaas.conf',
    'quorum.auth.enableSasl': 'true',
  })
  for (const member of members) {
    world.machine(member.host).disk.install('/jaas.conf', users)
    calmDisk(world, member.host)
    member.boot()
  }
  const leaderNow = () => members.find(({ server }) => server?.role === 'leader')
  await world.until('all serve', 10_000, () => members.every(({ isServing }) => isServing))
  const witness = clientOn('10.0.1.1', world, connect)
  await during(world, witness.connected())
  let count = 0
  return {
    members,
    get leader() {
      return leaderNow() ?? members[0]!
    },
    expectWell: async () => {
      expectUp(members)
      // An unknown server that takes part in an election, or speaks for a member, may cause another election.
      await world.until('all serve', 30_000, () => members.every(({ isServing }) => isServing))
      const path = `/well-${count++}`
      for (let attempt = 0; ; attempt++) {
        try {
          await during(world, witness.create(path))
          return
        } catch (error) {
          if (attempt === 5) throw error
        }
      }
    },
  }
}
