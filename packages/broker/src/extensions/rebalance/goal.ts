import { background } from '@vivarium/platform'
import { isJsonObject, onlyIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import type { ControllerHost } from '../../controller/controller.ts'
import { isCode, zooKeeperErrorCode } from '../../metadata/zookeeper-session.ts'

const path = '/brokers/rebalance'

/**
 * The rebalance or drain that the operator has requested. Only this goal is stored: each controller computes
 * the plan from the goal and the current state of the cluster.
 */
export interface Goal {
  readonly state: 'running' | 'cancelled' | 'done'
  /** The drained brokers. Their replicas are moved away, and no new replicas are assigned to them. */
  readonly drained: readonly number[]
  /** The replication throttle in bytes per second. 0 means the configured default. */
  readonly throttle: number
  /** Whether topics lose replicas if too few brokers remain. This permission ends with the drain. */
  readonly reducesReplicas?: boolean
}

const none: Goal = { state: 'done', drained: [], throttle: 0 }

/**
 * The rebalance goal as stored in ZooKeeper. Every broker watches the goal, because every broker must keep
 * new topics off drained brokers and apply the throttle to its own fetches.
 */
export class StoredGoal {
  /** The last valid goal. */
  current = none
  /** The reason why the znode is ignored; null if it is valid or missing. */
  problem: string | null = null
  readonly #broker: ControllerHost
  readonly #onChange: () => void
  #version: number | null = null

  constructor(broker: ControllerHost, onChange: () => void) {
    this.#broker = broker
    this.#onChange = onChange
  }

  start(): Promise<void> {
    this.#broker.zookeeper.onSession({ name: 'the goal of the rebalancer', onRenewed: () => this.#load() })
    return this.#load()
  }

  /**
   * Writes the goal to ZooKeeper. Rejects if another controller has changed the goal since this broker last
   * read it.
   */
  async store(goal: Goal): Promise<void> {
    const { zookeeper } = this.#broker
    const data = JSON.stringify({ version: 1, ...goal })
    try {
      await (this.#version === null
        ? zookeeper.create(path, data)
        : zookeeper.setData(path, data, this.#version))
    } catch (error) {
      // A write whose response was lost is sent again, and conflicts with itself.
      const isConflict =
        isCode(error, zooKeeperErrorCode.NODEEXISTS) || isCode(error, zooKeeperErrorCode.BADVERSION)
      if (!isConflict || String((await zookeeper.read(path))?.data) !== data) throw error
    }
    await this.#load()
  }

  readonly #watch = () =>
    background(this.#load(), error =>
      this.#broker.log.warn(`Could not read ${path}: ${error.message}`, onlyIfBug(error)),
    )

  /**
   * Reads the goal from ZooKeeper. Invalid content must not make this method throw, because no broker could
   * then start.
   */
  async #load(): Promise<void> {
    const { zookeeper } = this.#broker
    try {
      const znode = (await zookeeper.exists(path, { watch: this.#watch })) && (await zookeeper.read(path))
      this.#version = znode?.stat.version ?? null
      this.#adopt(znode === null ? none : parseGoal(String(znode.data)))
    } catch (error) {
      if (!isCode(error, zooKeeperErrorCode.NOAUTH)) throw error
      this.#adopt('its ACL does not let the brokers read it')
    }
    this.#onChange()
  }

  #adopt(goalOrDefect: Goal | string): void {
    if (typeof goalOrDefect === 'string') {
      this.problem = `Ignoring ${path}, which is invalid (${goalOrDefect}). Fix: delete it, and repeat any drain`
      this.#broker.log.error(this.problem)
    } else {
      this.current = goalOrDefect
      this.problem = null
    }
  }
}

/** Returns the goal, or a description of what is wrong with it. */
function parseGoal(text: string): Goal | string {
  const json: unknown = tryParseJson(text)
  if (!isJsonObject(json)) return 'it is not a JSON object'
  const { state, drained, throttle = 0 } = json
  if (state !== 'running' && state !== 'cancelled' && state !== 'done')
    return '"state" is not running, cancelled or done'
  if (!Array.isArray(drained) || !drained.every(isBrokerId)) return '"drained" is not a list of broker ids'
  if (typeof throttle !== 'number' || !Number.isFinite(throttle) || throttle < 0)
    return '"throttle" is not a number of bytes per second'
  return {
    state,
    drained,
    throttle,
    ...(state === 'running' && json.reducesReplicas === true && { reducesReplicas: true }),
  }
}

function isBrokerId(id: unknown): id is number {
  return typeof id === 'number' && Number.isInteger(id) && id >= 0 && id < 2 ** 31
}
