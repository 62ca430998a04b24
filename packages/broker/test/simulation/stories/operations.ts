import { listKept, undelete } from '@vivarium/kafka-client/internal'
import {
  alterReplicaLogDirs,
  createTopics,
  electLeaders,
  incrementalAlterConfigs,
} from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import type { Administrator } from '../administrator.ts'
import type { Steps } from './faults.ts'
import { topicConfigsOf } from './premise.ts'
import { brokerIds, type Stage, topic } from './stage.ts'

const timeoutMs = 2_000
const topicResource = 2
/** The setting that the operator changes. No story depends on its value. */
export const changedSetting = 'max.message.bytes'

/** The operator's steps. None waits for its response. */
export function operationsOn(stage: Stage): Steps {
  const { chance } = stage.world
  const { folders } = stage.premise
  // Three replicas need the three other brokers.
  const drained = chance.pick(brokerIds)
  const askController = (
    what: string,
    ask: (client: Administrator, controller: number) => Promise<number | string | null | undefined>,
  ) => {
    if (stage.controller !== undefined) stage.request(what, ask(stage.client(), stage.controller.id))
  }
  const remove = () => askController('delete', (client, controller) => client.remove(controller, topic))
  const exists = () => stage.znode(`/brokers/topics/${topic}`) !== undefined

  return {
    reassign() {
      const replicas = chance.shuffled(brokerIds).slice(0, 3)
      askController(`reassign to ${replicas}`, (client, id) => client.move(id, topic, 0, replicas))
    },
    cancel: () => askController('cancel the reassignment', (client, id) => client.move(id, topic, 0, null)),
    elect: () =>
      askController('preferred election', async (client, id) => {
        const request = { electionType: 0, topicPartitions: null, timeoutMs }
        return (await client.ask(id, electLeaders, 2, request))?.errorCode
      }),
    drain() {
      const request = {
        action: chance.happens(0.7) ? 'start' : chance.pick(['undrain', 'cancel']),
        brokers: [drained],
      }
      const asked = stage.withKafkaClient(cluster =>
        cluster.controller(rebalance, request, ({ errorCode }) => [errorCode]),
      )
      stage.request(
        `drain of broker ${request.brokers} (${request.action})`,
        asked.then(({ errorCode, problem }) => problem || errorCode),
      )
    },
    grow: () =>
      askController('add partitions', (client, id) =>
        client.more(id, topic, chance.between(2, 3)).then(() => 'over'),
      ),
    'delete or undelete': () => (exists() ? remove() : stage.request('undelete', undeleteTopic(stage))),
    'delete or create': () =>
      exists() ? remove() : askController('create', (_client, id) => createTopic(stage, id)),
    configure() {
      const value = String(chance.between(1e6, 2e6))
      const configs = [{ name: changedSetting, configOperation: 0, value }]
      const resources = [{ resourceType: topicResource, resourceName: topic, configs }]
      const asked = stage.client().ask(chance.pick(brokerIds), incrementalAlterConfigs, 1, { resources })
      stage.request(
        `set ${changedSetting}=${value}`,
        asked.then(answer => answer?.responses[0]?.errorCode),
      )
    },
    ...(folders.length > 1 && {
      'move log'() {
        const [broker, path] = [chance.pick(brokerIds), chance.pick(folders)]
        const dirs = [{ path, topics: [{ name: topic, partitions: [0] }] }]
        const asked = stage.client().ask(broker, alterReplicaLogDirs, 1, { dirs })
        stage.request(
          `move the log of broker ${broker} to ${path}`,
          asked.then(answer => answer?.results[0]?.partitions[0]?.errorCode),
        )
      },
    }),
  }
}

/** Creates the topic with one partition on three brokers. Resolves to an error code. */
export async function createTopic(stage: Stage, controller: number): Promise<number | undefined> {
  const assignments = [{ partitionIndex: 0, brokerIds: stage.world.chance.shuffled(brokerIds).slice(0, 3) }]
  const configs = topicConfigsOf(stage.premise)
  const topics = [{ name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs }]
  return (await stage.client().ask(controller, createTopics, 5, { topics, timeoutMs }))?.topics[0]?.errorCode
}

/**
 * Undeletes one of the kept topics. With `mustSucceed`, it passes over a topic that has neither a log nor an
 * acknowledged record, because its brokers may have failed before they created its logs.
 */
export function undeleteTopic(stage: Stage, { mustSucceed = false } = {}): Promise<string> {
  return stage.withKafkaClient(async cluster => {
    const kept = (await listKept(cluster, topic)).filter(
      ({ topicId, partitions }) =>
        !mustSucceed || partitions[0]!.isr.length > 0 || stage.topicsWithRecords.has(topicId),
    )
    if (kept.length === 0) return 'no topic is kept'
    const chosen = stage.world.chance.pick(kept)
    // An added partition may never have had a log, which no broker can tell from a lost one.
    const isPartial = chosen.partitions[0]!.isr.length > 0
    const { isr, eligibleLeaders } = chosen.partitions[0]!
    stage.hasLoneUndelete = isr.length + eligibleLeaders.length === 1
    const { notices } = await undelete(cluster, chosen, { isPartial })
    return ['done.', ...notices].join(' ')
  })
}
