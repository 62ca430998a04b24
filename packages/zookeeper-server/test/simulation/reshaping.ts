import assert from 'node:assert/strict'
import { ageOf, healthyDisk, World } from '@vivarium/simulator'
import { type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { type Ensemble, ensembleOf, type Member } from '../../../test-support/src/simulation/ensemble.ts'
import { parseConfiguration, ruleOf } from '../../src/members/configuration.ts'
import { type Change, drawChange, idsIn, maxVoters } from './changes.ts'
import { membersIn, startBeside } from './operator.ts'
import type { Outcome } from './scenario.ts'

const changesPerRun = 4
/** A leader notices within two ticks that a follower has fallen behind. */
const noticeMs = 1_000

/**
 * Changes the members of an ensemble while some are dead or behind, and interrupts changes by crashes. Unlike
 * the other runs, this one does not bring every server back before it checks the two promises:
 * - An accepted change stops no writes by itself.
 * - After a crash, the ensemble takes writes again as soon as the old and the new quorum are both alive.
 */
export async function runReshaping(seed: number): Promise<Outcome> {
  const run = new Reshaping(seed)
  try {
    await run.start()
    for (let round = 0; round < changesPerRun; round++) await run.change()
  } catch (error) {
    if (process.env.LOGS !== undefined) console.error(run.logs)
    throw new Error(`replay with SEED=${seed}:\n${run.history.join('\n')}`, { cause: error })
  }
  return { steps: run.world.steps, events: run.events, acknowledged: run.created.length }
}

class Reshaping {
  readonly world: World
  readonly events = new Set<string>()
  readonly history: string[] = []
  readonly created: string[] = []
  readonly #ensemble: Ensemble
  readonly #settings: Record<string, string>
  readonly #founders: number
  #lines: readonly string[] = []
  #clients = 0

  constructor(seed: number) {
    this.world = new World(seed, ageOf(seed, 30))
    const { chance } = this.world
    const voters = chance.happens(0.6) ? chance.between(1, 3) : chance.between(1, maxVoters)
    const observers = chance.between(0, 2)
    this.#founders = voters + observers
    this.#settings = {
      reconfigEnabled: 'true',
      standaloneEnabled: 'false',
      skipACL: 'yes',
      observerMasterPort: chance.pick(['0', '0', '2191']),
    }
    this.#ensemble = ensembleOf(voters, this.world, this.#settings, { observers, spare: 2 })
  }

  get logs(): string {
    return this.#ensemble.members.map(({ id, log }) => `---- server ${id}\n${log}`).join('\n')
  }

  async start(): Promise<void> {
    for (const member of this.#ensemble.members.slice(0, this.#founders)) member.boot()
    await this.#write()
  }

  async change(): Promise<void> {
    const { chance } = this.world
    const before = this.#lines
    const change = drawChange(
      before,
      this.#ensemble.members.map(({ id }) => id),
      chance,
    )
    this.history.push(`${before.join(' ')}\n  ${change.kind}: ${JSON.stringify(change.request)}`)
    const involved = this.#membersOf([...before, ...change.lines])
    await this.#startAll(involved)
    const failed = this.#dispensable(involved, [before])
    for (const member of failed) this.#disable(member)
    await this.#write()
    await this.world.pass(noticeMs)

    const working = involved.filter(member => !failed.includes(member))
    const mayInterrupt = isQuorum(change.lines, working) && chance.happens(0.7)
    const asking = this.#ask(change, await this.#connect(working))
    if (mayInterrupt) await this.#interrupt(working, [before, change.lines])
    if (await during(this.world, asking)) this.events.add(change.kind)
    await this.#write()

    for (const member of failed) member.kill()
    for (const { host } of failed) this.world.machine(host).disk.faults = { ...healthyDisk }
    const members = this.#membersOf(this.#lines)
    await this.#startAll(members)
    for (const member of involved) if (!members.includes(member)) member.kill()
    for (const { id, server } of members)
      for (const path of this.created.slice(0, -1))
        assert.ok(server!.tree.nodes.has(path), `server ${id} lacks ${path}`)
  }

  #membersOf(lines: readonly string[]): Member[] {
    return this.#ensemble.members.filter(({ id }) => idsIn(lines).includes(id))
  }

  /** Draws some of the `candidates` without which each configuration still has a quorum. */
  #dispensable(candidates: readonly Member[], configurations: (readonly string[])[]): Member[] {
    const gone: Member[] = []
    for (const member of candidates) {
      const left = candidates.filter(other => other !== member && !gone.includes(other))
      if (this.world.chance.happens(0.4) && configurations.every(lines => isQuorum(lines, left)))
        gone.push(member)
    }
    return gone
  }

  #disable(member: Member): void {
    const { chance } = this.world
    // A leader with a hanging disk is another fault than a member that is behind.
    const fault = chance.pick([
      'is killed',
      'loses power',
      ...(member.server?.role === 'leader' ? [] : ['is behind']),
    ])
    this.history.push(`  server ${member.id} ${fault}`)
    if (fault === 'is killed') member.kill()
    else if (fault === 'loses power') member.losePower()
    else this.world.machine(member.host).disk.faults = { ...healthyDisk, latencyMs: [600_000, 600_000] }
  }

  /** Lets some servers fail for good while the change is under way, and others crash and restart. */
  async #interrupt(working: readonly Member[], configurations: (readonly string[])[]): Promise<void> {
    const { chance } = this.world
    this.events.add('a change was interrupted')
    const lost = this.#dispensable(working, configurations)
    const crashed = working.filter(member => !lost.includes(member) && chance.happens(0.4))
    this.history.push(`  lost: ${lost.map(({ id }) => id)}; crashed: ${crashed.map(({ id }) => id)}`)
    for (const member of [...lost, ...crashed]) {
      await this.world.pass(chance.between(0, 6))
      member.losePower()
    }
    await this.world.pass(chance.between(0, 2_000))
    await this.#boot(crashed)
  }

  /** Restarts servers. One whose own file does not list it yet needs the members from the operator. */
  async #boot(members: readonly Member[]): Promise<void> {
    for (const member of members) member.boot()
    await this.world.pass(200)
    for (const member of members) if (!member.isUp) startBeside(this.#lines, member, this.#settings)
  }

  async #startAll(members: readonly Member[]): Promise<void> {
    // The file of a server that was down may name only members that have left since.
    for (const member of members) if (!member.isServing) member.kill()
    for (const member of members) if (!member.isUp) startBeside(this.#lines, member, this.#settings)
    await this.world.pass(500)
    await this.world.until('all servers serve', 60_000, () => members.every(({ isServing }) => isServing))
  }

  /** Returns whether the change is known to have been accepted. */
  async #ask({ request }: Change, zookeeper: ZooKeeper): Promise<boolean> {
    try {
      await zookeeper.reconfig(request)
      return true
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      this.history.push(`  ${error.message}`)
      return false
    } finally {
      await zookeeper.close()
    }
  }

  async #connect(members: readonly Member[]): Promise<ZooKeeper> {
    const zookeeper = this.#newClient(members)
    await during(this.world, zookeeper.connected(), 'a client has a session')
    return zookeeper
  }

  #newClient(members: readonly Member[]): ZooKeeper {
    const connect = members.map(({ host }) => `${host}:2181`).join()
    return clientOn(`10.0.1.${++this.#clients}`, this.world, connect)
  }

  /** Retries until a write is acknowledged, and then reads the members. */
  #write(): Promise<void> {
    const write = async () => {
      for (;;) {
        await using zookeeper = this.#newClient(this.#ensemble.members)
        try {
          await zookeeper.connected()
          this.created.push((await zookeeper.create('/n-', null, { mode: 'persistent-sequential' })).path)
          this.#lines = (await membersIn(zookeeper)).lines
          return
        } catch (error) {
          if (!(error instanceof ZooKeeperError)) throw error
        }
      }
    }
    return during(this.world, write(), 'the ensemble takes a write')
  }
}

function isQuorum(lines: readonly string[], members: readonly Member[]): boolean {
  return ruleOf(parseConfiguration(lines.join('\n'))).isQuorum(members.map(({ id }) => BigInt(id)))
}
