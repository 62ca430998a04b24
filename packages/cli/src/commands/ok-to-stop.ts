import { Admin, type Cluster } from '@vivarium/kafka-client'
import { partitionMinIsr } from '@vivarium/kafka-protocol/internal'
import { formatAddress } from '@vivarium/platform'
import { nullOnFailure, splitList } from '@vivarium/platform/internal/base'
import { clusterOptions, withCluster, zooKeeperOptions } from '../kafka-tools/client-properties.ts'
import { parseAddresses } from '../kafka-tools/cluster.ts'
import { brokerIdOf, resolveName } from '../server-names.ts'
import { UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { addProfile, chosenProfile, type Profile } from '../tool/profiles.ts'
import { type Given, ToolError, tool } from '../tool/tool.ts'
import { zooKeeperSettings } from '../watched-access.ts'
import { zooKeeperAccess } from '../zookeeper-access.ts'
import { askEnsemble } from './doctor/ask-cluster.ts'
import { discoverEnsemble } from './watch/discover-ensemble.ts'

const spec = {
  name: 'vivarium ok-to-stop',
  about: 'Check whether brokers or ZooKeeper servers can stop now without an outage.',
  words: '<broker-N | server-N | ZooKeeper host:port> …',
  defaultCluster: 'own choice',
  misuseExitCode: 2,
  options: {
    ...clusterOptions,
    zookeeper: {
      argument: '<host:port,…>',
      about: 'Addresses of all ZooKeeper servers, if their configured addresses are unreachable.',
    },
    ...zooKeeperOptions,
  },
  examples: [
    'vivarium ok-to-stop broker-1 server-2',
    'vivarium ok-to-stop broker-1 --bootstrap-server k1:9092',
    'vivarium ok-to-stop zk2:2181',
  ],
  notes: 'This command changes nothing, and works with Apache’s servers too. A bare number means a broker.',
  findsLocalCluster: true,
  exitCodes: { 0: 'safe', 1: 'not safe, or unknown' },
} as const

interface Risk {
  subject: string
  risk: string
}

/** Lists what would be endangered if all the named servers stopped together. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const words = options.words.flatMap(word => splitList(word))
  if (words.length === 0)
    throw new UsageError('Name a broker or a ZooKeeper server, for example broker-1, server-2 or zk2:2181')
  const { servers, brokers } = Object.groupBy(new Set(words), word =>
    word.includes(':') || word.startsWith('server-') ? 'servers' : 'brokers',
  )
  const ids = brokers?.map(brokerIdOf) ?? []
  const risks = servers === undefined ? [] : await ensembleRisks(servers, options)
  if (ids.length > 0) {
    const given = await addProfile({ ...spec, defaultCluster: 'local' }, options)
    for (const risk of await withCluster(given, io, cluster => partitionRisks(cluster, ids))) risks.push(risk)
  }
  out.text(`It is ${risks.length === 0 ? 'safe' : 'not safe'} to stop ${options.words.join(', ')}.\n`)
  for (const risk of risks) out.result(risk, `${risk.subject} ${risk.risk}\n`)
  noteBareNumber(words, out)
  return risks.length === 0 ? 0 : 1
})

/**
 * Tells the user that a bare number such as `2` means a broker. Other commands reject `2` as ambiguous if
 * both broker-2 and server-2 exist, but existing scripts rely on ok-to-stop choosing the broker.
 */
function noteBareNumber(words: readonly string[], out: Output): void {
  const number = words.find(word => /^\d+$/.test(word))
  if (number !== undefined && out.isForTerminal)
    out.notice(`${number} means broker-${number}. For a ZooKeeper server, write server-${number}.`)
}

async function partitionRisks(cluster: Cluster, ids: readonly number[]): Promise<Risk[]> {
  const admin = new Admin(cluster)
  const topics = await admin.describeTopics()
  const holders = new Set(topics.flatMap(({ partitions }) => partitions.flatMap(({ replicas }) => replicas)))
  const unknown = ids.find(id => !holders.has(id) && !cluster.brokers.has(id))
  if (unknown !== undefined)
    throw new ToolError(`There is no broker ${unknown}: it is not running and has no replicas`)
  const configs = await admin.describeTopicConfigs(
    topics.map(({ name }) => name),
    ['min.insync.replicas'],
  )
  // Check that the other brokers are reachable, because a crashed broker stays in the ISRs until its session
  // expires.
  const others = [...cluster.brokers.keys()].filter(id => !ids.includes(id))
  const attempts = await Promise.all(others.map(id => cluster.connection(id).catch(nullOnFailure)))
  const staying = others.filter((_, at) => attempts[at] !== null)
  return topics.flatMap(({ name, partitions }) => {
    return partitions.flatMap(({ isr, replicas }, index) => {
      const minIsr = partitionMinIsr(configs.get(name)?.[0], replicas.length)
      const left = isr.filter(id => staying.includes(id)).length
      if (left >= minIsr || !isr.some(id => ids.includes(id))) return []
      const effect = left === 0 ? 'go offline' : `fall below min.insync.replicas=${minIsr}`
      return [{ subject: `${name}-${index}`, risk: `would ${effect}: replicas ${replicas}, in sync ${isr}` }]
    })
  })
}

/** Replaces names such as `server-2` by the addresses of those servers. */
async function addressesOf(
  words: readonly string[],
  connect: string | undefined,
  file: string | null,
): Promise<string> {
  if (words.every(word => word.includes(':'))) return words.join()
  if (connect === undefined)
    throw new UsageError(
      'The ZooKeeper servers of this cluster are unknown. Fix: add --zookeeper, or name the server by host:port',
    )
  const { servers } = await discoverEnsemble(
    parseAddresses(connect.split('/')[0]!),
    await zooKeeperSettings(file),
  )
  const addresses = new Map(servers.map(server => [server.name, formatAddress(server)]))
  const addressOf = (word: string) =>
    addresses.get(resolveName(word, [...addresses.keys()], 'ZooKeeper server'))
  return [...new Set(words.map(word => (word.includes(':') ? word : addressOf(word))))].join()
}

async function ensembleRisks(words: readonly string[], options: Given<typeof spec>): Promise<Risk[]> {
  const isNamed = words.some(word => !word.includes(':'))
  const isLocal = isNamed && !options.has('zookeeper') && !options.has('bootstrap-server')
  const profile: Profile =
    options.has('cluster') || isLocal ? await chosenProfile(options.value('cluster')) : {}
  const file = options.value('zk-tls-config-file') ?? profile.zkTlsConfigFile ?? null
  const stopping = await addressesOf(words, options.value('zookeeper') ?? profile.zookeeper, file)
  const access = await zooKeeperAccess(file)
  const isVoting = ({ mode }: { mode: string | null }) =>
    ['leader', 'follower', 'standalone'].includes(mode ?? '')
  const named = await askEnsemble(parseAddresses(stopping).map(formatAddress).join(), access)
  const silent = named.find(({ mode }) => mode === null)
  if (silent !== undefined)
    throw new ToolError(`Cannot tell the role of ${silent.address}: ${silent.error ?? 'it is not serving'}`)
  const [connect] = (options.value('zookeeper') ?? profile.zookeeper ?? stopping).split('/')
  const { servers, missing } = await discoverEnsemble(parseAddresses(connect!), await zooKeeperSettings(file))
  const members = await askEnsemble(servers.map(formatAddress).join(), access)
  // To be safe, count every member that does not respond as a voter.
  const voters = members.filter(({ mode }) => mode !== 'observer').length + missing
  const left = members.filter(isVoting).length - named.filter(isVoting).length
  if (left > voters / 2) return []
  const notes = members
    .filter(({ mode }) => mode === null)
    .map(({ address }) => `; ${address} is not serving`)
  if (missing > 0) notes.push(`; ${missing} members were not found, so list all with --zookeeper`)
  return [
    {
      subject: 'The ensemble',
      risk: `would lose its quorum: ${left} of ${voters} voters would be left${notes.join('')}`,
    },
  ]
}
