// Finds what the release in `inter.broker.protocol.version` cannot read, although Apache Kafka 3.9 can. The
// brokers store such things only for features that this release lacks, or did so under a higher setting.

import { inParallel } from '@vivarium/backup/internal'
import { ProtocolVersion } from '@vivarium/broker/internal'
import { Admin, type Cluster, type ReceivedRecord, readTopics, ServerError } from '@vivarium/kafka-client'
import { checked } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { describeKeptTopics } from '@vivarium/kafka-protocol/internal'
import { type ZooKeeper, ZooKeeperError, errorCode as znodeError } from '@vivarium/zookeeper-client'
import { type Finding, problem, some, warning } from './finding.ts'
import { childrenOf, concurrentReads, ifMissing } from './znodes.ts'

const setting = 'inter.broker.protocol.version'
const newestRelease = '3.9'
/** Keys up to this version are committed offsets and classic groups. */
const lastClassicKeyVersion = 2
const tokensPath = '/delegation_token/tokens'

/** The lowest protocol version among the live brokers. */
async function protocolOf(cluster: Cluster): Promise<ProtocolVersion> {
  const admin = new Admin(cluster)
  let lowest = new ProtocolVersion(newestRelease)
  for (const id of cluster.brokers.keys()) {
    const [found] = await admin.describeConfigs({ type: 'broker', name: String(id) }, [setting])
    if (found?.value && !new ProtocolVersion(found.value).isAtLeast(lowest.release))
      lowest = new ProtocolVersion(found.value)
  }
  return lowest
}

/** Also returns the oldest release of Apache Kafka that the findings cover. */
export async function examineWayBack(
  cluster: Cluster,
  zk: ZooKeeper,
): Promise<{ release: string; findings: Finding[] }> {
  try {
    const protocol = await protocolOf(cluster)
    return { release: protocol.release, findings: await examineFor(cluster, zk, protocol) }
  } catch (error) {
    if (!(error instanceof ServerError && error.code === errorCode.CLUSTER_AUTHORIZATION_FAILED)) throw error
    const fix = 'repeat this as a user with DescribeConfigs and Alter on the cluster'
    return {
      release: newestRelease,
      findings: [warning('brokers', `were not checked for releases before Kafka ${newestRelease}`, fix)],
    }
  }
}

async function examineFor(cluster: Cluster, zk: ZooKeeper, protocol: ProtocolVersion): Promise<Finding[]> {
  const kafka = `Kafka ${protocol.release}`
  return [
    ...(protocol.has('flexibleRecords') ? [] : await examineInternalTopics(cluster, kafka)),
    ...(protocol.has('strayDirectories') ? [] : await examineStrayLogs(cluster, kafka)),
    ...(protocol.has('tokenRequester') ? [] : await examineTokens(zk, kafka)),
  ]
}

/** One record that an old coordinator cannot read keeps it from loading its partition, even a superseded record. */
async function examineInternalTopics(cluster: Cluster, kafka: string): Promise<Finding[]> {
  const existing = new Set((await cluster.refresh(null)).map(({ name }) => name))
  const topics = [
    {
      topic: '__consumer_offsets',
      isTooNew: ({ key }: ReceivedRecord) => versionOf(key) > lastClassicKeyVersion,
      owners: 'consumer-protocol or share groups',
      firstStep: 'delete these groups, or run them with group.protocol=classic',
    },
    {
      topic: '__transaction_state',
      isTooNew: ({ value }: ReceivedRecord) => versionOf(value) > 0,
      owners: `transactional ids that were used under a higher ${setting}`,
      firstStep: 'use these ids again, or let them expire',
    },
  ]
  const findings: Finding[] = []
  for (const { topic, isTooNew, owners, firstStep } of topics.filter(({ topic }) => existing.has(topic))) {
    const names = new Set<string>()
    try {
      for await (const records of readTopics(cluster, [{ topic }], {
        isReadCommitted: false,
        untilEnd: true,
      }))
        for (const record of records) if (isTooNew(record)) names.add(nameIn(record.key!))
    } catch (error) {
      if (!(error instanceof ServerError && error.code === errorCode.TOPIC_AUTHORIZATION_FAILED)) throw error
      findings.push(
        warning(`topic ${topic}`, `was not checked for ${kafka}`, 'repeat this as a user who may read it'),
      )
    }
    if (names.size > 0)
      findings.push(
        problem(
          `topic ${topic}`,
          `has records of ${owners} (${some([...names].sort())}), so ${kafka} could not load it`,
          `${firstStep}. Then set segment.ms, max.compaction.lag.ms and delete.retention.ms of the topic to 600000, until every replica has compacted these records away`,
        ),
      )
  }
  return findings
}

/** Keys and values in the internal topics begin with their version. */
function versionOf(bytes: Buffer | null): number {
  return bytes === null || bytes.length < 2 ? 0 : bytes.readInt16BE(0)
}

/** The group id or transactional id, which follows the version and its own length in every key. */
function nameIn(key: Buffer): string {
  return key.length < 4 ? '' : key.toString('utf8', 4, 4 + key.readUInt16BE(2))
}

async function examineStrayLogs(cluster: Cluster, kafka: string): Promise<Finding[]> {
  const findings: Finding[] = []
  for (const id of [...cluster.brokers.keys()]) {
    const answer = await cluster.broker(id, describeKeptTopics, { name: null }).catch(error => {
      // This broker is already one of Apache's.
      if (error instanceof ServerError && error.code === errorCode.UNSUPPORTED_VERSION) return null
      throw error
    })
    const names = answer === null ? [] : checked(answer, 'Listing stray logs').strayLogs
    if (names.length > 0)
      findings.push(
        problem(
          `broker-${id}`,
          `has set logs aside (${some(names)}), and ${kafka} does not start beside their directories`,
          'after you have stopped the broker, move the directories whose names end in -stray out of its log directories',
        ),
      )
  }
  return findings
}

async function examineTokens(zk: ZooKeeper, kafka: string): Promise<Finding[]> {
  const tooNew: string[] = []
  const read = async (id: string) => {
    const znode = await zk.getData(`${tokensPath}/${id}`).catch(ifMissing)
    if (znode !== null && JSON.parse(String(znode.data)).version > 1) tooNew.push(id)
  }
  try {
    await inParallel(await childrenOf(zk, tokensPath), read, concurrentReads)
  } catch (error) {
    if (!(error instanceof ZooKeeperError && error.code === znodeError.NOAUTH)) throw error
    return [
      warning(
        'delegation tokens',
        `were not checked for ${kafka}`,
        'repeat this with the brokers’ login to ZooKeeper',
      ),
    ]
  }
  if (tooNew.length === 0) return []
  return [
    problem(
      `delegation tokens ${some(tooNew.sort())}`,
      `were requested for another user or under a higher ${setting}, so ${kafka} would not accept them`,
      'let their owners request new tokens, and expire these',
    ),
  ]
}
