import assert from 'node:assert/strict'
import { derivedMinIsr } from '@vivarium/kafka-protocol/internal'
import { type AlterAnswer, alterPartitions } from '../src/controller/alter-partition.ts'
import { brokersChanged } from '../src/controller/broker-changes.ts'
import { leaderAndIsrAnswered } from '../src/controller/control-answers.ts'
import { ControllerContext } from '../src/controller/controller-context.ts'
import {
  type ControlRequest,
  type Deciding,
  type Effect,
  type SingleWrite,
  type WriteResult,
  type Znode,
  znodeCode,
} from '../src/controller/effects.ts'
import { takeOver } from '../src/controller/failover.ts'
import { ProtocolVersion } from '../src/metadata/protocol-version.ts'
import { type PartitionStateZnode, paths, readPartitionState } from '../src/metadata/zookeeper-layout.ts'

/**
 * Replaces ZooKeeper and the other brokers: keeps znodes in memory and records the requests that the
 * controller sends.
 */
export class World {
  readonly znodes = new Map<string, Znode>()
  sent: ControlRequest[] = []
  readonly notes: string[] = []
  /** The decisions that the controller has scheduled for later, oldest first. */
  readonly scheduled: (() => Deciding<void>)[] = []
  #zxid = 1n
  /** Called before each write, so that a test can change the znode first. */
  beforeWrite: ((write: SingleWrite) => void) | null = null

  constructor() {
    for (const path of ['/', '/brokers', paths.brokerIds, paths.topics, '/admin', paths.deleteTopics])
      this.put(path, null)
    for (const path of [paths.isrChanges, paths.logDirEvents, '/config', '/config/topics'])
      this.put(path, null)
  }

  context(
    options: { epoch?: number; uncleanLeaderElection?: boolean; minIsr?: number; protocol?: string } = {},
  ): ControllerContext {
    let id = 0
    return new ControllerContext({
      controllerId: 1,
      epoch: options.epoch ?? 1,
      settings: {
        uncleanLeaderElection: options.uncleanLeaderElection ?? false,
        deleteTopicEnable: true,
        protocol: new ProtocolVersion(options.protocol ?? '3.9'),
        defaultMinIsr: (_topic, factor, derives) => options.minIsr ?? (derives ? derivedMinIsr(factor) : 1),
        imbalancePercentage: 10,
        interBrokerListener: 'PLAINTEXT',
      },
      newProducerIdGap: () => 1_000_000,
      newTopicId: () => `topic-id-${++id}`.padEnd(22, 'A'),
      note: message => this.notes.push(message),
    })
  }

  put(path: string, data: string | null): void {
    const present = this.znodes.get(path)
    const zxid = this.#zxid++
    this.znodes.set(path, {
      data: data === null ? null : Buffer.from(data),
      version: present === undefined ? 0 : present.version + 1,
      czxid: present?.czxid ?? zxid,
      mzxid: zxid,
    })
  }

  broker(id: number, { mayLackRecords = false, derivesMinIsr = false } = {}): void {
    const features = derivesMinIsr
      ? ',"features":{"vivarium.min.isr.version":{"min_version":1,"max_version":1}}'
      : ''
    this.znodes.delete(paths.broker(id))
    this.put(
      paths.broker(id),
      `{"version":5,"endpoints":["PLAINTEXT://host${id}:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"may_lack_records":${mayLackRecords}${features}}`,
    )
  }

  topic(name: string, partitions: Record<string, number[]>): void {
    this.put(paths.topic(name), JSON.stringify({ version: 1, partitions }))
  }

  state(topic: string, partition: number): PartitionStateZnode | null {
    const znode = this.znodes.get(paths.partitionState(topic, partition))
    return znode === undefined ? null : readPartitionState(topic, partition, znode.data)
  }

  /** Executes all steps of a decision and returns its result. */
  run<T>(deciding: Deciding<T>): T {
    let step = deciding.next()
    for (let count = 0; step.done !== true; count++) {
      assert.ok(count < 10_000, 'a decision must come to an end')
      step = deciding.next(this.#answer(step.value))
    }
    return step.value
  }

  /**
   * Executes the first steps of a decision, like a controller that stops then. Returns whether that was the
   * whole decision.
   */
  runPart(deciding: Deciding<unknown>, count: number): boolean {
    let step = deciding.next()
    for (let done = 0; step.done !== true && done < count; done++)
      step = deciding.next(this.#answer(step.value))
    return step.done === true
  }

  /** Requests sent since the last call, as text. Example: `LeaderAndIsr→2 orders-0 leader=2 isr=2,3`. */
  drain(): string[] {
    const texts = this.sent.map(request => {
      const states = request.body.topicStates.flatMap(({ topicName, partitionStates }) =>
        partitionStates.map(state => {
          const name = `${topicName}-${state.partitionIndex}`
          if ('deletePartition' in state) return `${name}${state.deletePartition ? ' delete' : ''}`
          return `${name} leader=${state.leader} isr=${state.isr.join(',')}`
        }),
      )
      return `${request.api}→${request.broker} ${states.join('; ')}`.trim()
    })
    this.sent = []
    return texts
  }

  #answer(effect: Effect): unknown {
    switch (effect.kind) {
      case 'read':
        return effect.paths.map(path => this.znodes.get(path) ?? null)
      case 'children':
        return this.znodes.has(effect.path) ? this.#children(effect.path) : null
      case 'write':
        return effect.writes.map(write => {
          if (write.op !== 'all') return this.#write(write)
          const results = write.writes.map(one => this.#write(one))
          return results.find(({ code }) => code !== znodeCode.OK) ?? results[0]
        })
      case 'schedule':
        this.scheduled.push(effect.decide)
        return undefined
      case 'pause':
        return undefined
      case 'send':
        this.sent.push(...effect.requests)
        return undefined
    }
  }

  #children(path: string): string[] {
    const prefix = `${path}/`
    return [...this.znodes.keys()]
      .filter(other => other.startsWith(prefix) && !other.slice(prefix.length).includes('/'))
      .map(other => other.slice(prefix.length))
  }

  #write(write: SingleWrite): WriteResult {
    this.beforeWrite?.(write)
    const { path } = write
    const present = this.znodes.get(path)
    const refuse = (code: number) => ({ code, version: -1 })
    if (write.op === 'create') {
      if (present !== undefined) return refuse(znodeCode.NODEEXISTS)
      if (!this.znodes.has(path.slice(0, path.lastIndexOf('/')) || '/')) return refuse(znodeCode.NONODE)
      this.put(path, write.data)
      return { code: znodeCode.OK, version: 0 }
    }
    if (present === undefined) return refuse(znodeCode.NONODE)
    if (write.version !== -1 && write.version !== present.version) return refuse(znodeCode.BADVERSION)
    if (write.op === 'delete') {
      assert.deepEqual(this.#children(path), [], `${path} has children and cannot be deleted`)
      this.znodes.delete(path)
      return { code: znodeCode.OK, version: -1 }
    }
    this.put(path, write.data)
    return { code: znodeCode.OK, version: present.version + 1 }
  }
}

/** Three brokers that share the partition orders-0, and their controller. */
export function cluster(options: Parameters<World['context']>[0] = {}): {
  world: World
  context: ControllerContext
} {
  const world = new World()
  for (const id of [1, 2, 3]) world.broker(id)
  world.topic('orders', { 0: [1, 2, 3] })
  const context = world.context(options)
  world.run(takeOver(context))
  world.drain()
  return { world, context }
}

/** Ends the sessions of brokers. Returns the requests that the controller sends then. */
export function kill(world: World, context: ControllerContext, ...ids: number[]): string[] {
  for (const id of ids) world.znodes.delete(paths.broker(id))
  world.run(brokersChanged(context))
  return world.drain()
}

/** A broker responds to a role for orders-0. By default, the role is the current one, and its log has one record. */
export function respond(
  world: World,
  context: ControllerContext,
  broker: number,
  { code = 0, leaderEpoch = world.state('orders', 0)!.leaderEpoch, endOffset = 1, hasCrashed = false } = {},
): void {
  const { topicId } = context.topics.get('orders')!
  const roles = { topicStates: [{ topicId, partitionStates: [{ partitionIndex: 0, leaderEpoch }] }] }
  const partitionErrors = [{ topicName: '', partitionIndex: 0, errorCode: code }]
  const epochs = [{ epoch: 0, startOffset: 0 }]
  const logEnd = { partitionIndex: 0, startOffset: 0, endOffset, lastEpoch: 0, epochs, hasCrashed }
  const topics = [{ topicId, partitionErrors, logEnds: code === 0 ? [logEnd] : [] }]
  const response = { errorCode: 0, partitionErrors: [], topics }
  world.run(leaderAndIsrAnswered(context, context.brokers.get(broker)!, roles as never, response))
}

/** Registers a broker that has not crashed, and lets it respond to its role for orders-0. */
export function start(
  world: World,
  context: ControllerContext,
  id: number,
  options: Parameters<World['broker']>[1] = {},
): void {
  world.broker(id, options)
  world.run(brokersChanged(context))
  respond(world, context, id)
}

/** The leader of orders-0 asks for another ISR. `change` replaces fields of its request. */
export function ask(context: ControllerContext, isr: number[], change: object = {}): Deciding<AlterAnswer> {
  const { leadership } = context.partition('orders', 0)!
  return alterPartitions(
    context,
    {
      brokerId: leadership!.leader,
      brokerEpoch: context.brokers.get(leadership!.leader)!.epoch,
      topics: [
        {
          topicName: '',
          topicId: context.topics.get('orders')!.topicId,
          partitions: [
            {
              partitionIndex: 0,
              leaderEpoch: leadership!.leaderEpoch,
              newIsr: [],
              newIsrWithEpochs: isr.map(brokerId => ({ brokerId, brokerEpoch: -1 })),
              leaderRecoveryState: 0,
              partitionEpoch: leadership!.partitionEpoch,
              ...change,
            },
          ],
        },
      ],
    },
    3,
  )
}
