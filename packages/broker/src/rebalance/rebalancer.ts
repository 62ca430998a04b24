import { errorCode } from '@vivarium/kafka-protocol'
import { type Log, Semaphore, type Timer } from '@vivarium/platform'
import { partitionKey } from '../coordination/topic-partitions.ts'
import { AutoRebalance } from './auto-rebalance.ts'
import { type Goal, StoredGoal } from './goal.ts'
import { type Move, nextMoves, obstacleTo, ongoingMoves, planRebalance, type RebalanceHost } from './plan.ts'

const stepMs = 500
const idleStepMs = 3_000
const maxElectionsPerStep = 20

/** Reassigns partitions, a few at a time, until the cluster matches the stored goal. Acts only on the active controller. */
export class Rebalancer {
  readonly #broker: RebalanceHost
  readonly #log: Log
  readonly #goal: StoredGoal
  #auto = new AutoRebalance()
  /** The unfinished moves of the current plan, and those of them that have not started. */
  #planned: Move[] = []
  #waiting = new Set<Move>()
  #problem = ''
  readonly #mutex = new Semaphore(1)
  #timer: Timer | null = null
  #isStopped = false

  constructor(broker: RebalanceHost) {
    this.#broker = broker
    this.#log = broker.log.named('kafka.controller.Rebalancer')
    this.#goal = new StoredGoal(broker, () => this.#schedule())
  }

  start(): Promise<void> {
    this.#broker.configs.onBrokerChange(() => this.#schedule())
    return this.#goal.start()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  get goal(): Goal {
    return this.#goal.current
  }

  /** Bytes/s at which this broker may fill new replicas; null outside a rebalance, so there is no throttle to forget. */
  get throttle(): number | null {
    const { state, throttle } = this.goal
    return state === 'running'
      ? throttle || this.#broker.settings.values['vivarium.rebalance.throttled.rate']
      : null
  }

  get status() {
    const bytesLeft = this.#planned.reduce((sum, { bytes }) => sum + bytes, 0)
    return { ...this.goal, problem: this.#problem, partitionsLeft: this.#planned.length, bytesLeft }
  }

  /** Adds to the goal, and returns the plan. Rejects with the reason, and changes nothing, if the goal cannot be reached. */
  begin(wanted: Omit<Goal, 'state'>, isDryRun: boolean) {
    return this.#mutex.run(async () => {
      const running = this.goal.state === 'running' ? this.goal : wanted
      const drained = [...new Set([...this.goal.drained, ...wanted.drained])]
      const plan = await planRebalance(this.#broker, [...drained, ...this.#auto.dead])
      const known = [...this.goal.drained, ...plan.brokers.map(({ id }) => id)]
      const unknown = drained.find(id => !known.includes(id))
      if (unknown !== undefined)
        throw new Error(`There is no broker ${unknown}: it is not running and has no replicas`)
      if (isDryRun) return plan
      await this.#goal.store({ state: 'running', drained, throttle: wanted.throttle || running.throttle })
      this.#adopt(plan.moves)
      return plan
    })
  }

  undrain(brokers: readonly number[]): Promise<void> {
    return this.#mutex.run(async () => {
      await this.#goal.store({ ...this.goal, drained: this.goal.drained.filter(id => !brokers.includes(id)) })
      this.#adopt([])
    })
  }

  /** Also reverts the reassignments in progress, which would otherwise continue without a throttle. */
  cancel(): Promise<void> {
    return this.#mutex.run(async () => {
      if (this.goal.state !== 'running') return
      for (const move of ongoingMoves(this.#broker).values()) await this.#reassign(move, null)
      await this.#goal.store({ ...this.goal, state: 'cancelled' })
      this.#adopt([])
    })
  }

  #adopt(moves: Move[]): void {
    // Reassignments of an earlier plan or controller count as well.
    const inherited = this.goal.state === 'running' ? ongoingMoves(this.#broker).values() : []
    this.#planned = [...inherited, ...moves]
    this.#waiting = new Set(moves)
    this.#problem = ''
    if (moves.length > 0)
      this.#log.info(`Reassigning ${moves.length} partitions, which copies ${this.status.bytesLeft} bytes`)
  }

  #schedule(): void {
    const { clock, settings } = this.#broker
    const isRunning = this.goal.state === 'running'
    if (this.#isStopped || !(isRunning || settings.values['vivarium.auto.rebalance.enable'])) return
    this.#timer ??= clock.after(isRunning && this.#problem === '' ? stepMs : idleStepMs, async () => {
      const problem = await this.#mutex
        .run(() => this.#step())
        .then(
          () => '',
          (error: Error) => error.message,
        )
      if (problem !== '' && problem !== this.#problem) this.#log.warn(`The rebalance is waiting: ${problem}`)
      this.#problem = problem
      this.#timer = null
      this.#schedule()
    })
  }

  /** Rejects with the reason if the rebalance cannot go on for now. */
  async #step(): Promise<void> {
    const { id, controller, metadata, earlyRequests, settings } = this.#broker
    const isController = controller.isActive && metadata.controllerId === id && earlyRequests.isClusterKnown
    if (isController && settings.values['vivarium.auto.rebalance.enable']) await this.#beginIfDue()
    else this.#auto = new AutoRebalance()
    if (!isController || this.goal.state !== 'running') return this.#adopt([])
    if (await this.#advance()) return
    // Only a fresh plan shows that nothing is left: topics and brokers may have changed.
    const { moves } = await planRebalance(this.#broker, [...this.goal.drained, ...this.#auto.dead])
    const left = [...moves, ...ongoingMoves(this.#broker).values()]
    const obstacles = left.map(move => obstacleTo(move, this.#broker))
    if (left.length > 0 && !obstacles.includes(null)) throw new Error(obstacles[0]!)
    this.#adopt(moves)
    if (left.length > 0 || !controller.isActive) return
    await this.#goal.store({ ...this.goal, state: 'done' })
    this.#log.info('The rebalance is complete')
  }

  async #beginIfDue(): Promise<void> {
    const { metadata, clock, settings, features } = this.#broker
    const live = metadata.liveBrokers().map(({ id }) => id)
    const down = new Set(metadata.partitions().flatMap(({ replicas }) => replicas)).difference(new Set(live))
    const timeoutMs = settings.values['vivarium.auto.rebalance.broker.timeout.ms']
    if (!this.#auto.isDue(live, [...down], clock.monotonicMs(), timeoutMs) || !features.hasRebalancer) return
    this.#log.info(
      `Checking the balance of brokers ${live.join()}; dead brokers: ${this.#auto.dead.join() || 'none'}`,
    )
    await this.#goal.store({ ...this.goal, state: 'running', throttle: this.throttle ?? 0 })
  }

  /** Starts the next reassignments and leader elections. Returns false if there is nothing to start or wait for. */
  async #advance(): Promise<boolean> {
    const { metadata, controller } = this.#broker
    const ongoing = ongoingMoves(this.#broker)
    const isPossible = (move: Move) => obstacleTo(move, this.#broker) === null
    this.#planned = this.#planned.filter(move => this.#waiting.has(move) || ongoing.has(partitionKey(move)))
    const copying = [...ongoing.values()].filter(isPossible)
    const starting = nextMoves([...this.#waiting].filter(isPossible), copying)
    const misled = metadata
      .partitions()
      .filter(({ leader, replicas: [first], isr }) => leader >= 0 && leader !== first && isr.includes(first!))
      .filter(one => !ongoing.has(partitionKey(one)) && !this.goal.drained.includes(one.replicas[0]!))
      .map(({ topic, partition }) => ({ topic, index: partition }))
    const elected = await controller.electLeaders([...misled.take(maxElectionsPerStep)], false)
    for (const move of starting) {
      this.#waiting.delete(move)
      const present =
        ongoing.get(partitionKey(move))?.to ?? metadata.partition(move.topic, move.partition)?.replicas
      // Somebody else may have reassigned or deleted the partition since it was planned.
      if (present?.join() === move.from.join()) await this.#reassign(move, move.to)
    }
    const hasElected = elected?.some(one => one.errorCode === errorCode.NONE) === true
    return hasElected || (this.#planned.length > 0 && starting.length + copying.length > 0)
  }

  async #reassign({ topic, partition }: Move, to: readonly number[] | null): Promise<void> {
    const answer = await this.#broker.controller.reassign(topic, partition, to)
    if (answer?.message) throw new Error(`Could not reassign ${topic}-${partition}: ${answer.message}`)
  }
}
