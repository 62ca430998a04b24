import { errorCode } from '@vivarium/kafka-protocol'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import type { Controller } from '../../controller/controller.ts'
import type { ControlledPartition, ControllerContext } from '../../controller/controller-context.ts'
import { awaitsQuorum } from '../../controller/leader-election.ts'
import { alterReassignment } from '../../controller/reassignment.ts'
import type { Move } from './planner/index.ts'

const controllerIsBusy = 'The controller is overloaded, or has resigned'

/**
 * The partitions as the controller knows them, without the topics that are being deleted.
 *
 * The rebalancer must not use the broker's metadata cache instead, because the cache can be seconds behind.
 * Just after a reassignment, the cache still lists the old and the new replicas together, and a plan would
 * keep them all.
 */
export class ControllerView {
  readonly #context: ControllerContext

  private constructor(context: ControllerContext) {
    this.#context = context
  }

  /**
   * Creates the view through the controller's event queue, which guarantees that a newly elected controller
   * has finished loading the partitions.
   */
  static async of(controller: Controller): Promise<ControllerView> {
    // biome-ignore lint/correctness/useYield: this decision has no effects.
    const view = await controller.ask('Rebalance', function* (context) {
      return new ControllerView(context)
    })
    if (view === null) throw new Error(controllerIsBusy)
    return view
  }

  isAlive(broker: number): boolean {
    return this.#context.isAlive(broker)
  }

  /** Whether the replica's broker is alive and its disk works. */
  isOnline(topic: string, index: number, broker: number): boolean {
    const partition = this.#context.partition(topic, index)
    return partition !== null && this.#context.isOnline(partition, broker)
  }

  /** Whether the partition has no leader only because too few of its replicas are back after a crash. */
  awaitsQuorum(topic: string, index: number): boolean {
    const partition = this.#context.partition(topic, index)
    return partition !== null && awaitsQuorum(this.#context, partition)
  }

  partition(topic: string, index: number) {
    const partition = this.#context.partition(topic, index)
    return partition === null || this.#context.isDeleting(topic) ? null : stateOf(partition)
  }

  *partitions() {
    for (const partition of this.#context.partitions())
      if (!this.#context.isDeleting(partition.topic)) yield stateOf(partition)
  }
}

/**
 * Starts a move. Returns false, and changes nothing, if the partition was reassigned or deleted after it was
 * planned.
 */
export async function startIfUnchanged(controller: Controller, move: Move): Promise<boolean> {
  const { topic, partition, from, to } = move
  const answer = await controller.ask('Rebalance', function* (context) {
    const isUnchanged = context.partition(topic, partition)?.target.join() === from.join()
    if (!isUnchanged || context.isDeleting(topic)) return 'outdated' as const
    return yield* alterReassignment(context, topic, partition, to)
  })
  if (answer === null) throw new Error(controllerIsBusy)
  if (answer === 'outdated') return false
  if (answer.errorCode !== errorCode.NONE)
    throw new Error(`Could not reassign ${partitionName(move)}: ${answer.message}`)
  return true
}

function stateOf({ topic, index, replicas, leadership }: ControlledPartition) {
  return { topic, partition: index, replicas, leader: leadership?.leader ?? -1, isr: leadership?.isr ?? [] }
}
