import { types } from 'node:util'
import { Admin } from '@vivarium/kafka-client'
import { describeGroups } from '../admin/groups.ts'
import { Connection, connections } from '../client/connection.ts'
import type { Context } from '../client/context.ts'
import { checkTopic, earliest, need, offsetOf, partitionOf } from '../common/checks.ts'
import { consumerEvents } from '../types/constants.ts'
import type { Consumer, ConsumerConfig, ConsumerSubscribeTopics } from '../types/consumer.ts'
import type { TopicPartitionOffset } from '../types/records.ts'
import { groupOptionsOf, runOptions } from './consumer-options.ts'
import { checkPausedTopics } from './pauses.ts'
import { Runner } from './runner.ts'

export function createConsumer(context: Context, config: ConsumerConfig): Consumer {
  const groupOptions = groupOptionsOf(context, config)
  const { groupId, allowAutoTopicCreation = true } = config
  const connection = new Connection(context, 'Consumer', config)
  const topics = new Map<string, 'earliest' | 'latest'>()
  /** Settles when all calls of `subscribe` so far have. Programs do not always await them before `run`. */
  let subscribed: Promise<unknown> = Promise.resolve()
  let runner: Runner | null = null

  const isRunning = () => runner !== null && !runner.isOver
  const running = (): Runner => {
    need(isRunning(), 'Consumer group was not initialized, consumer#run must be called first')
    return runner!
  }

  const subscribe = ({ topics: wanted, fromBeginning }: ConsumerSubscribeTopics) =>
    connection.use(async cluster => {
      const patterns = wanted.filter(types.isRegExp)
      const existing =
        patterns.length === 0 ? [] : await new Admin(cluster).listTopics({ listInternal: true })
      const names = wanted.flatMap(nameOrPattern =>
        typeof nameOrPattern === 'string'
          ? [nameOrPattern]
          : existing.filter(name => name.search(nameOrPattern) >= 0),
      )
      await cluster.refresh(names)
      await Promise.all(names.map(name => cluster.topic(name, { allowAutoTopicCreation })))
      for (const name of names) topics.set(name, fromBeginning ? 'earliest' : 'latest')
    })

  const disconnect = async () => {
    await runner?.stop()
    await connection.close()
    connection.emitter.emit('DISCONNECT')
  }

  const consumer: Consumer = {
    connect: async () => {
      await connection.open()
      connection.emitter.emit('CONNECT')
    },
    disconnect: async () => {
      if (!runner?.isInHandler) return disconnect()
      // The commit follows when the calling handler has returned, and needs the connections.
      void runner.ended.then(disconnect)
      await runner.stop()
    },
    subscribe: async subscription => {
      need(!isRunning(), 'Cannot subscribe to topic while consumer is running')
      context.checkOptions('subscribe', subscription, { topic: true, topics: true, fromBeginning: true })
      const { topic, topics: wanted = topic && [topic] } =
        subscription as Partial<ConsumerSubscribeTopics> & { topic?: string }
      need(wanted, 'Missing required argument "topics"')
      need(Array.isArray(wanted), 'Argument "topics" must be an array')
      for (const nameOrPattern of wanted)
        need(
          typeof nameOrPattern === 'string' || types.isRegExp(nameOrPattern),
          `Invalid topic ${nameOrPattern} (${typeof nameOrPattern}), the topic name has to be a String or a RegExp`,
        )
      const subscribing = subscribe({ ...subscription, topics: wanted })
      subscribed = Promise.allSettled([subscribed, subscribing])
      await subscribing
    },
    run: async (runConfig = {}) => {
      if (isRunning())
        return connection.logger.warn('consumer#run was called, but the consumer is already running', {
          groupId,
        })
      context.checkOptions('run', runConfig, runOptions)
      const { eachMessage, eachBatch } = runConfig
      if (eachMessage && eachBatch)
        context.warnOnce('The option eachBatch of run has no effect: eachMessage is set')
      runner = new Runner(
        connection,
        { consumerConfig: config, groupOptions, runConfig: { ...runConfig }, topics },
        subscribed,
      )
      await runner.started
    },
    stop: async () => runner?.stop(),
    commitOffsets: async (entries = []) => {
      const offsets = entries.map(entry => ({ ...positionOf(entry, 0), metadata: entry.metadata ?? '' }))
      for (const { metadata } of offsets)
        need(
          typeof metadata === 'string',
          `Invalid offset metadata, expected string or null, received ${metadata}`,
        )
      await running().commit(offsets)
    },
    seek: entry => {
      const position = positionOf(entry, earliest)
      running().seek(position)
    },
    pause: (entries = []) => {
      checkPausedTopics(entries)
      running().setPaused(entries, true)
    },
    resume: (entries = []) => {
      checkPausedTopics(entries)
      running().setPaused(entries, false)
    },
    paused: () => (isRunning() ? running().paused : []),
    describeGroup: async () => (await describeGroups(connection, [groupId])).groups[0]!,
    events: consumerEvents,
    on: connection.emitter.on,
    logger: () => connection.logger,
  }
  connections.set(consumer, connection)
  return consumer
}

function positionOf({ topic, partition, offset }: TopicPartitionOffset, leastOffset: number) {
  checkTopic(topic)
  return { topic, partition: partitionOf(partition), offset: offsetOf(offset, leastOffset) }
}
