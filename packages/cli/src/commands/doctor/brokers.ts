import { commandToGoOnWithout, derivedMinIsr } from '@vivarium/kafka-protocol/internal'
import { countedWithVerb, type Finding, ok, problem, some, warning } from './finding.ts'
import { examineSpace, type Space } from './space.ts'

export interface PartitionFacts {
  name: string
  leader: number | null
  replicas: readonly number[]
  /** The number of replicas that a reassignment is adding. */
  adding?: number
  isr: readonly number[]
  minIsr: number
  /** Whether the topic or the brokers set that minimum. */
  hasChosenMinIsr?: boolean
  /** Whether a replication throttle is configured for the partition's topic. */
  isThrottled?: boolean
}

/** The state of a cluster as its brokers describe it. */
export interface BrokerFacts {
  clusterId: string | null
  controller: number | null
  /** The registered brokers, and the error of those that do not respond. */
  brokers: readonly {
    id: number
    address: string
    error: string | null
    clusterId: string | null
    /** Missing if the broker is older than Kafka 3.3, or does not report them. */
    directories?: readonly (Space & { path: string })[]
  }[]
  partitions: readonly PartitionFacts[]
  /** Partitions that are being reassigned. They may lack in-sync replicas for a while. */
  moving: ReadonlySet<string>
}

/** Assesses a cluster from the reports of its brokers. */
export function examineBrokers({
  clusterId,
  controller,
  brokers,
  partitions,
  moving,
}: BrokerFacts): Finding[] {
  const findings: Finding[] = []
  for (const { id, address, error, clusterId: own } of brokers) {
    const name = `broker ${id} (${address})`
    if (error !== null)
      findings.push(
        problem(
          name,
          `is registered, but is not responding: ${error}`,
          'check its log. If it is running, make sure that its advertised.listeners can be reached from here',
        ),
      )
    else if (own !== clusterId)
      findings.push(
        problem(
          name,
          `belongs to cluster ${own}, the others to ${clusterId}`,
          'correct its zookeeper.connect; if the machine was meant to join this cluster with an empty log directory, remove meta.properties there',
        ),
      )
  }
  const registered = new Set(brokers.map(({ id }) => id))
  const absent = [...new Set(partitions.flatMap(({ replicas }) => replicas)).difference(registered)]
  for (const id of absent)
    findings.push(
      problem(
        `broker ${id}`,
        'holds replicas, but is not registered: it is down',
        'start it. If it cannot start, `vivarium doctor <server.properties>` says why',
      ),
    )
  const answering = brokers.filter(({ error }) => error === null).length
  if (findings.length === 0) findings.push(ok('brokers', `all ${answering} respond`))
  findings.push(
    controller === null
      ? problem(
          'controller',
          'no broker is the controller, so no leaders are elected and no topics are created',
          'look for lost ZooKeeper sessions in the logs of the brokers',
        )
      : ok('controller', `is broker ${controller}`),
  )
  const disks = brokers.flatMap(({ id, directories = [] }) =>
    directories.map(({ path, ...space }) => examineSpace(`broker ${id}: ${path}`, space)),
  )
  findings.push(...disks.filter(({ severity }) => severity !== 'ok'))
  return [
    ...findings,
    ...examineOffline(partitions, registered),
    ...examinePartitions(partitions, moving, absent),
    ...examineUpgrade(partitions),
  ]
}

function examineOffline(partitions: readonly PartitionFacts[], registered: ReadonlySet<number>): Finding[] {
  const offline = partitions.filter(({ leader }) => leader === null)
  if (offline.length === 0) return []
  const inSync = [...new Set(offline.flatMap(({ isr }) => isr))]
  const down = inSync.filter(id => !registered.has(id))
  const up = inSync.filter(id => registered.has(id))
  // One of these may be eligible to lead, which the metadata does not tell.
  const others = [...new Set(offline.flatMap(({ replicas }) => replicas))].filter(
    id => !registered.has(id) && !inSync.includes(id),
  )
  const steps: string[] = []
  if (down.length > 0) steps.push(`start broker ${down.join(' and ')}, which had all records`)
  if (others.length > 0) steps.push(`start broker ${others.join(' and ')}, which may have all records too`)
  const waiting = offline.filter(({ isr }) => isr.some(id => registered.has(id)))
  const awaited = [...new Set(waiting.flatMap(({ replicas }) => replicas))].filter(id => !registered.has(id))
  if (up.length > 0) {
    const waits =
      awaited.length > 0
        ? `waits for broker ${awaited.join(' or ')}`
        : 'waits a few seconds for the controller to compare the logs'
    steps.push(
      `broker ${up.join(' or ')} is up, but ${waits} if it has crashed. Otherwise it lacks the log that had all records: mount its volume or repair its disk, and restart it`,
    )
  }
  const forGood =
    awaited.length > 0
      ? `. If the brokers that it waits for are gone for good, run ${commandToGoOnWithout(awaited)}`
      : ''
  return [
    problem(
      countedWithVerb(offline.length, 'partition', ['is offline', 'are offline']),
      `nobody can read or write ${some(offline.map(({ name }) => name))}`,
      `${steps.join('; ')}. Only if you must go on without them: kafka-leader-election.sh --election-type unclean --all-topic-partitions, which can lose the newest records${forGood}`,
    ),
  ]
}

const throttleFix =
  'remove the replication throttle: kafka-reassign-partitions.sh --verify with the plan that set it, or kafka-configs.sh --alter --topic TOPIC --delete-config leader.replication.throttled.replicas,follower.replication.throttled.replicas'

/** Finds the partitions that accept writes only because a broker that derives no minimum is still running. */
function examineUpgrade(partitions: readonly PartitionFacts[]): Finding[] {
  const names = partitions
    .filter(
      ({ leader, isr, minIsr, hasChosenMinIsr }) =>
        leader !== null && hasChosenMinIsr === false && isr.length >= minIsr,
    )
    .filter(({ isr, replicas, adding = 0 }) => isr.length < derivedMinIsr(replicas.length - adding))
    .map(({ name }) => name)
  if (names.length === 0) return []
  return [
    warning(
      countedWithVerb(names.length, 'partition', [
        'has a single in-sync replica',
        'have a single in-sync replica',
      ]),
      `they will reject writes with acks=all once all brokers run this release, which needs two: ${some(names)}`,
      'before the upgrade, bring their other replicas back, or set min.insync.replicas=1 on their topics',
    ),
  ]
}

function examinePartitions(
  partitions: readonly PartitionFacts[],
  moving: ReadonlySet<string>,
  absent: readonly number[],
): Finding[] {
  const namesOf = (isSo: (partition: PartitionFacts) => boolean) =>
    partitions.filter(isSo).map(({ name }) => name)
  // A partition with fewer replicas than min.insync.replicas accepts writes while all of them are in sync.
  const isBlocked = ({ isr, replicas, minIsr }: PartitionFacts) =>
    isr.length < Math.min(minIsr, replicas.length)
  const blocked = namesOf(partition => partition.leader !== null && isBlocked(partition))
  const behind = namesOf(
    partition =>
      partition.leader !== null &&
      partition.isr.length < partition.replicas.length &&
      !isBlocked(partition) &&
      !moving.has(partition.name),
  )
  const findings: Finding[] = []
  const throttled = new Set(namesOf(({ isThrottled }) => isThrottled === true))
  const fixFor = (names: readonly string[], otherwise: string) =>
    names.some(name => throttled.has(name)) ? `start any missing brokers, and ${throttleFix}` : otherwise
  if (throttled.size > 0 && moving.size === 0) {
    const text = `is set although no reassignment is running: ${some([...throttled])} may catch up slowly`
    findings.push(warning('replication throttle', text, throttleFix))
  }
  const catchUpFix =
    'wait for brokers that have just started to catch up; otherwise look for a slow disk or network on those that lag'
  const unblockFix =
    absent.length > 0
      ? `start the missing brokers. If they are gone for good, run ${commandToGoOnWithout(absent)}`
      : catchUpFix
  if (blocked.length > 0)
    findings.push(
      problem(
        countedWithVerb(blocked.length, 'partition', [
          'rejects writes with acks=all',
          'reject writes with acks=all',
        ]),
        `fewer replicas than min.insync.replicas are in sync: ${some(blocked)}`,
        fixFor(blocked, unblockFix),
      ),
    )
  if (behind.length > 0)
    findings.push(
      warning(
        countedWithVerb(behind.length, 'partition', ['is under-replicated', 'are under-replicated']),
        `some of their replicas are down or lagging: ${some(behind)}`,
        fixFor(behind, absent.length > 0 ? 'start the missing brokers' : catchUpFix),
      ),
    )
  const fragile = namesOf(({ replicas }) => replicas.length === 1)
  if (fragile.length > 0 && new Set(partitions.flatMap(({ replicas }) => replicas)).size > 1)
    findings.push(
      warning(
        countedWithVerb(fragile.length, 'partition', ['has a single replica', 'have a single replica']),
        `they are lost if their broker's disk fails: ${some(fragile)}`,
        'add replicas with vivarium topics alter --replication-factor',
      ),
    )
  if (findings.length === 0 && partitions.every(({ leader }) => leader !== null))
    findings.push(ok('partitions', `all ${partitions.length} have a leader and their replicas in sync`))
  return findings
}
