import assert from 'node:assert/strict'
import {
  describeRemoteLogs,
  errorCode,
  errorName,
  restoreRemoteLog,
  ZERO_UUID,
} from '@vivarium/kafka-protocol'
import { committedOffsets, leaderIn, type Site, topicConfig } from './tiered-topic.ts'

export async function lineagesOf({ client, run }: Site) {
  const describe = async (topicId: string) =>
    (await run(client.ask(1, describeRemoteLogs, 0, { topic: 't', topicId, partition: 0 })))!.logs[0]!
  return describe((await describe(ZERO_UUID)).topicId)
}

/** Restores the newest lineage of `t` into `topic`. Returns the name of the error, and the log end offset. */
export async function restore(site: Site, topic: string, onPoll = async () => {}) {
  const { client, cluster, run } = site
  const { topicId, lineages } = await lineagesOf(site)
  const { leaderEpoch, endOffset } = lineages[0]!
  const request = {
    topic,
    partition: 0,
    sourceTopic: 't',
    sourceTopicId: topicId,
    leaderEpoch,
    endOffset,
    timeoutMs: 50,
  }
  for (;;) {
    const answer = (await run(client.ask(leaderIn(cluster, topic)!.id, restoreRemoteLog, 0, request)))!
    if (answer.errorCode !== errorCode.REQUEST_TIMED_OUT)
      return [errorName(answer.errorCode), answer.logEndOffset] as const
    await onPoll()
  }
}

export async function create({ world, cluster, client, run }: Site, topic: string): Promise<void> {
  await run(client.create(topic, 1, 3, topicConfig))
  await world.until('it has a leader', 10_000, () => leaderIn(cluster, topic) !== null)
}

/** Reads the topic from its leader, and again from the next one. */
export async function assertReads(
  { world, cluster, client, run }: Site,
  topic: string,
  expected: readonly number[],
) {
  const first = leaderIn(cluster, topic)!.id
  const end = expected.at(-1)! + 1
  assert.deepEqual(await run(committedOffsets(client, first, end, topic)), expected)
  cluster.brokers[first - 1]!.kill()
  await world.until('another broker leads', 20_000, () => leaderIn(cluster, topic) !== null)
  await world.pass(2_000)
  assert.deepEqual(await run(committedOffsets(client, leaderIn(cluster, topic)!.id, end, topic)), expected)
}
