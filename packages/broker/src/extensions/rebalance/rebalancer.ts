/**
 * Reassigns partitions until the cluster matches the operator's goal: drained brokers are empty, and the
 * other brokers are balanced. The rebalancer runs only on the active controller, and uses ordinary
 * reassignments (KIP-455).
 *
 * A rebalance can take days, during which controllers, brokers, topics and free space all change. So only the
 * goal is stored, and plans are disposable. The rebalancer repeats this loop until a fresh plan is empty:
 *
 *     measure the disks   →   plan a round   →   start a few moves at a time   →   no move can go on
 *     measure.ts              plan.ts            round.ts                          obstacles.ts
 *
 * Invariants:
 * - A rebalance never fills a disk. A goal that does not fit is refused, each move claims its space in a
 *   recent measurement before it starts, and a move whose space has vanished is reverted. Between two
 *   measurements, the receiving broker protects itself (`disk-space/full-disks.ts`).
 * - Each broker receives only a few moves at a time (`maxMovesPerBroker` in `round.ts`). A move that cannot
 *   complete is not started. If such a move has already started, it stops counting against that limit.
 *   Otherwise blocked moves could use up the limit, and keep out the moves that would unblock them.
 * - A running rebalance makes progress, or `status.problem` says what it is waiting for
 *   (`progress-watch.ts`).
 * - A move starts only from the assignment that it was planned for, so it never changes a replication factor.
 *   If too few brokers remain, the brokers' own topics lose replicas (`internal-replicas.ts`), and other topics only
 *   if the operator has allowed that.
 * - The throttle is derived from the goal, so it cannot outlive the rebalance.
 * - A bug stops the rebalancer but not the broker, because the same goal would crash the next controller too.
 */
import { errorCode } from '@vivarium/kafka-protocol'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { type Log, Semaphore, type Timer } from '@vivarium/platform'
import { counted, isBug } from '@vivarium/platform/internal/base'
import { followsClusterSize } from '../../metadata/internal-topics.ts'
import { minInSyncReplicas } from '../../metadata/min-isr.ts'
import { AutoRebalance } from './auto-rebalance.ts'
import { ControllerView } from './controller-view.ts'
import { type Goal, StoredGoal } from './goal.ts'
import { holdersOfKeptTopics, ongoingMoves, type RebalanceHost } from './host.ts'
import { measure } from './measure.ts'
import type { Measurement } from './measurement.ts'
import { planRebalance } from './plan.ts'
import type { Move } from './planner/index.ts'
import { ProgressWatch } from './progress-watch.ts'
import { Round } from './round.ts'

const taskName = 'The rebalancer'
const stepMs = 500
const idleStepMs = 3_000
/**
 * The cost of a measurement grows with the number of partitions, so large clusters are measured less often.
 */
const measuring = { minIntervalMs: 2_000, maxIntervalMs: 12_000, msPerPartition: 1 }
/**
 * Balancing stops after this many rounds, because producers and retention can unbalance the cluster as fast
 * as it is rebalanced. Drains are not subject to this limit.
 */
const maxBalancingRounds = 20

/**
 * The controller's in-memory state for a running rebalance. After a failover, the new controller safely
 * starts with a fresh state.
 */
interface Run {
  round: Round | null
  measurement: Measurement | null
  finishedRounds: number
  /**
   * Additional bytes to keep free on the disks where a move was reverted, so that the same move is not tried
   * forever.
   */
  readonly margins: Map<string, number>
  readonly progress: ProgressWatch
}

export class Rebalancer {
  readonly #broker: RebalanceHost
  readonly #log: Log
  readonly #goal: StoredGoal
  #auto = new AutoRebalance()
  #run: Run | null = null
  /**
   * The reason why the last periodic `#step` could not advance the rebalance, or an empty string if nothing
   * blocked it.
   */
  #obstacle = ''
  #loggedProblem = ''
  readonly #mutex = new Semaphore(1)
  readonly #undrainListeners: ((brokers: readonly number[]) => void)[] = []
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

  /** The brokers that are drained, or that the automatic rebalance considers dead. */
  get retiredBrokers(): readonly number[] {
    return [...this.goal.drained, ...this.#deadBrokers]
  }

  /** A broker may have come back since the automatic rebalance last looked. */
  get #deadBrokers(): number[] {
    return this.#auto.dead.filter(id => !this.#broker.metadata.isAlive(id))
  }

  /**
   * The rate in bytes per second at which this broker may copy data for new replicas. Null if no rebalance is
   * running.
   */
  get throttle(): number | null {
    const { state, throttle } = this.goal
    return state === 'running'
      ? throttle || this.#broker.settings.values['vivarium.rebalance.throttled.rate']
      : null
  }

  get status() {
    const left = this.#run?.round?.unfinished ?? []
    const bytesLeft = left.reduce((sum, { bytes }) => sum + bytes, 0)
    return { ...this.goal, problem: this.#problem, partitionsLeft: left.length, bytesLeft }
  }

  get #problem(): string {
    const { controller, clock } = this.#broker
    if (!controller.isActive) return ''
    if (this.#goal.problem !== null) return this.#goal.problem
    if (this.goal.state !== 'running') return ''
    const known = this.#bug ?? this.#obstacle
    if (known !== '' || this.#run === null) return known
    return this.#run.progress.problem(clock.monotonicMs(), this.throttle!)
  }

  get #bug(): string | null {
    const { tasks, id } = this.#broker
    const bug = tasks.bugs.byTask.get(taskName)
    if (bug === undefined) return null
    return `${taskName} has stopped because of a bug (${bug}). Fix: report it, and restart broker ${id}`
  }

  /**
   * Starts a rebalance or drain by merging `wanted` into the stored goal, and returns the plan. If the goal
   * is unreachable, rejects with the reason and changes nothing.
   */
  begin(wanted: Omit<Goal, 'state'>, isDryRun: boolean) {
    return this.#exclusively(async () => {
      if (this.#bug !== null) throw new Error(this.#bug)
      const running = this.goal.state === 'running' ? this.goal : wanted
      const drained = [...new Set([...this.goal.drained, ...wanted.drained])]
      const run = this.#newRun()
      const reducesReplicas = wanted.reducesReplicas === true || running.reducesReplicas === true
      const plan = await this.#planRound(run, { drained, reducesReplicas })
      await this.#requireKnown(
        drained,
        plan.brokers.map(({ id }) => id),
      )
      if (isDryRun) return plan
      const throttle = wanted.throttle || running.throttle
      await this.#goal.store({ state: 'running', drained, throttle, reducesReplicas })
      this.#replaceRun(run)
      this.#logPlan()
      return plan
    })
  }

  /** Rejects if one of the brokers has left no trace in the cluster, because its id is probably a typing error. */
  async #requireKnown(brokers: readonly number[], planned: readonly number[]): Promise<void> {
    // A plan counts the partitions that are being reassigned at their targets.
    const sources = [...ongoingMoves(this.#broker).values()].flatMap(({ from }) => from)
    const known = [
      ...this.#broker.controller.brokersBlockingDeletions(),
      ...this.goal.drained,
      ...planned,
      ...sources,
    ]
    const others = brokers.filter(id => !known.includes(id))
    if (others.length === 0) return
    const holders = await holdersOfKeptTopics(this.#broker)
    const unknown = others.find(id => !holders.has(id))
    if (unknown !== undefined)
      throw new Error(`There is no broker ${unknown}: it is not running and has no replicas`)
  }

  undrain(brokers: readonly number[]): Promise<void> {
    return this.#exclusively(async () => {
      const returning = this.goal.drained.filter(id => brokers.includes(id))
      await this.#goal.store({ ...this.goal, drained: this.goal.drained.filter(id => !brokers.includes(id)) })
      this.#replaceRun(null)
      for (const listener of this.#undrainListeners) listener(returning)
    })
  }

  /** Calls `listener` with the brokers whose drain has been taken back. */
  onUndrain(listener: (brokers: readonly number[]) => void): void {
    this.#undrainListeners.push(listener)
  }

  /**
   * Ends the rebalance, and reverts the reassignments in progress, which would otherwise continue without a
   * throttle. Returns a notice if some of them have to continue, and an empty string otherwise.
   */
  cancel(): Promise<string> {
    return this.#exclusively(async () => {
      if (this.goal.state !== 'running') return ''
      const continuing: Move[] = []
      for (const move of ongoingMoves(this.#broker).values())
        if (!(await this.#revert(move))) continuing.push(move)
      await this.#goal.store({ ...this.goal, state: 'cancelled' })
      this.#replaceRun(null)
      if (continuing.length === 0) return ''
      const notice = `${counted(continuing.length, 'reassignment')} will continue, for example the reassignment of ${partitionName(continuing[0]!)}, because too few of the old replicas are in sync.`
      this.#log.warn(notice)
      return notice
    })
  }

  /** Runs an action under a mutex, so that operator commands and the periodic `#step` never overlap. */
  async #exclusively<T>(action: () => Promise<T>): Promise<T> {
    try {
      return await this.#mutex.run(action)
    } catch (error) {
      if (!isBug(error)) throw error
      this.stop()
      this.#broker.tasks.reportStopped(taskName, error as Error)
      throw new Error(this.#bug!, { cause: error })
    }
  }

  #newRun(): Run {
    const progress = new ProgressWatch(this.#broker.clock.monotonicMs())
    return { round: null, measurement: null, finishedRounds: 0, margins: new Map(), progress }
  }

  #replaceRun(run: Run | null): void {
    this.#run = run
    this.#obstacle = ''
  }

  #logPlan(): void {
    const { partitionsLeft, bytesLeft } = this.status
    if (partitionsLeft > 0)
      this.#log.info(`Reassigning ${partitionsLeft} partitions, which copies ${bytesLeft} bytes`)
  }

  get #measureIntervalMs(): number {
    const { minIntervalMs, maxIntervalMs, msPerPartition } = measuring
    return Math.min(
      maxIntervalMs,
      Math.max(minIntervalMs, this.#broker.metadata.partitionCount * msPerPartition),
    )
  }

  #schedule(): void {
    const { clock, settings } = this.#broker
    const isRunning = this.goal.state === 'running'
    if (!isRunning) this.#replaceRun(null)
    if (this.#isStopped || this.#timer !== null) return
    if (!isRunning && !settings.values['vivarium.auto.rebalance.enable']) return
    const delayMs =
      isRunning && this.#obstacle === '' ? stepMs : Math.max(idleStepMs, this.#measureIntervalMs)
    this.#timer = clock.after(delayMs, async () => {
      this.#obstacle = await this.#exclusively(() => this.#step()).then(
        () => '',
        (error: Error) => error.message,
      )
      if (this.#isStopped) return
      const problem = this.#obstacle || this.#problem
      if (problem !== '' && withoutFigures(problem) !== withoutFigures(this.#loggedProblem))
        this.#log.warn(`The rebalance is waiting: ${problem}`)
      this.#loggedProblem = problem
      this.#timer = null
      this.#schedule()
    })
  }

  /**
   * Runs periodically to advance the rebalance, for example by planning or starting the next reassignments.
   * Rejects with the reason if the rebalance is currently blocked.
   */
  async #step(): Promise<void> {
    const { id, controller, metadata, earlyRequests, settings } = this.#broker
    const isInformed = metadata.controllerId === id && earlyRequests.isClusterKnown
    // Do nothing while the stored goal is invalid. Overwriting it automatically could lose the list of
    // drained brokers.
    const mayAct = controller.isActive && this.#goal.problem === null
    if (mayAct && isInformed && settings.values['vivarium.auto.rebalance.enable']) await this.#beginIfDue()
    else this.#auto = new AutoRebalance()
    if (!mayAct || this.goal.state !== 'running') return this.#replaceRun(null)
    this.#run ??= this.#newRun()
    const run = this.#run
    if (!isInformed || (await this.#advance(run))) return
    // Plan again before declaring the rebalance complete, because topics and brokers may have changed during
    // the round.
    const { round, measurement } = await this.#planRound(run, this.goal)
    const obstacle = await round.obstacle(measurement)
    if (obstacle !== null) throw new Error(obstacle)
    this.#logPlan()
    if (round.unfinished.length > 0 || !controller.isActive) return
    await this.#goal.store({ ...this.goal, state: 'done' })
    this.#log.info('The rebalance is complete')
  }

  async #beginIfDue(): Promise<void> {
    const { metadata, clock, settings, features } = this.#broker
    const live = metadata.liveBrokers().map(({ id }) => id)
    const assigned = metadata.partitions().flatMap(({ replicas }) => replicas)
    const down = new Set([...assigned, ...this.#broker.controller.brokersBlockingDeletions()]).difference(
      new Set(live),
    )
    const timeoutMs = settings.values['vivarium.auto.rebalance.broker.timeout.ms']
    if (!this.#auto.isDue(live, [...down], clock.monotonicMs(), timeoutMs) || !features.hasRebalancer) return
    this.#log.info(
      `Checking the balance of brokers ${live.join()}; dead brokers: ${this.#auto.dead.join() || 'none'}`,
    )
    await this.#goal.store({ ...this.goal, state: 'running', throttle: this.throttle ?? 0 })
    this.#auto.noteStarted()
  }

  /**
   * Measures the cluster and plans the next round of reassignments. Rejects with the reason if the goal is
   * unreachable.
   */
  async #planRound(run: Run, { drained, reducesReplicas }: Pick<Goal, 'drained' | 'reducesReplicas'>) {
    const { features, metadata } = this.#broker
    if (!features.hasRebalancer)
      throw new Error(
        'Some brokers run Apache Kafka or an earlier release. Fix: upgrade them, or use kafka-reassign-partitions.sh',
      )
    const measurement = await measure(this.#broker, run.margins)
    const { moves, firstRound, brokers } = planRebalance(measurement, metadata.liveBrokers(), {
      leaving: [...drained, ...this.#deadBrokers],
      balances: run.finishedRounds < maxBalancingRounds,
      mayNarrow: topic => reducesReplicas || followsClusterSize(this.#broker.settings, topic),
    })
    if (run.round?.hasStarted && ++run.finishedRounds === maxBalancingRounds)
      this.#log.warn(`Balancing ends after ${maxBalancingRounds} rounds, because the cluster keeps changing`)
    const round = new Round(this.#broker, this.#log, firstRound, measurement)
    run.round = round
    run.measurement = measurement
    return { moves, brokers, round, measurement }
  }

  /** Continues the current round. Returns false if there is nothing to start or wait for. */
  async #advance(run: Run): Promise<boolean> {
    const { clock } = this.#broker
    if (run.measurement === null || clock.monotonicMs() - run.measurement.atMs >= this.#measureIntervalMs) {
      run.measurement = await measure(this.#broker, run.margins)
      await this.#revertOverflowing(run, run.measurement)
    }
    // A new controller starts with an empty round, which waits for the reassignments that the previous
    // controller started.
    run.round ??= new Round(this.#broker, this.#log, [], run.measurement)
    const outcome = await run.round.advance(run.measurement, this.goal.drained)
    if (outcome === 'acted' || this.#obstacle !== '') run.progress.noteProgress(clock.monotonicMs())
    run.progress.observe(run.round.ongoing, clock.monotonicMs())
    return outcome !== 'idle'
  }

  /**
   * Reverts the reassignments that no longer fit on their target disks. This deletes the incomplete replicas
   * and frees their space for producers.
   */
  async #revertOverflowing({ margins }: Run, measurement: Measurement): Promise<void> {
    const overflowed = new Map<string, number>()
    for (const { move, broker, disk } of measurement.overflowing(ongoingMoves(this.#broker).values())) {
      if (!(await this.#revert(move))) continue
      overflowed.set(disk.id, disk.slackBytes)
      this.#log.warn(
        `Reverted the reassignment of ${partitionName(move)}, which no longer fits on the disk of broker ${broker}`,
      )
    }
    for (const [id, slackBytes] of overflowed) margins.set(id, (margins.get(id) ?? 0) + slackBytes)
  }

  /**
   * Reverts a reassignment. Returns false, and changes nothing, if the partition depends on its new replicas
   * to accept writes or to keep its records.
   */
  async #revert({ topic, partition, from }: Move): Promise<boolean> {
    const { controller, configs } = this.#broker
    await configs.loadTopic(topic)
    const view = await ControllerView.of(controller)
    const isr = view.partition(topic, partition)?.isr ?? []
    const minIsr = Math.min(from.length, minInSyncReplicas(this.#broker, topic, from.length))
    if (isr.length >= minIsr && isr.filter(id => from.includes(id)).length < minIsr) return false
    const answer = await controller.reassign(topic, partition, null)
    if (answer === null || answer.errorCode === errorCode.UNKNOWN_SERVER_ERROR)
      throw new Error(`Could not revert the reassignment of ${topic}-${partition}. Fix: try again`)
    return answer.errorCode !== errorCode.INVALID_REPLICA_ASSIGNMENT
  }
}

/**
 * Removes the sizes from a message, so that the same problem is not logged again whenever the free space
 * changes.
 */
function withoutFigures(problem: string): string {
  return problem.replace(/[\d.]+ [kMGT]?B\b( on broker \d+)?/g, '')
}
