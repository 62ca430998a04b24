import type { Command } from '../io.ts'

interface Entry {
  /** Other names of the command. */
  aliases: readonly string[]
  about: string
  /** Loads the command's code, which `--help` does not need. */
  load: () => Promise<{ run: Command }>
}

const entry = (about: string, load: Entry['load'], aliases: readonly string[] = []): Entry => ({
  about,
  load,
  aliases,
})

const server = async (name: keyof typeof import('./servers/servers.ts')) => ({
  run: (await import('./servers/servers.ts'))[name],
})

/**
 * All commands of `vivarium`, grouped by purpose, in the order in which `vivarium commands` lists them.
 * Apache's tools are listed under their Apache names, without `.sh`.
 */
export const groups: Readonly<Record<string, Readonly<Record<string, Entry>>>> = {
  'The cluster on this machine': {
    up: entry(
      'Start an ensemble, brokers, schema registry, monitor and dashboard.',
      () => import('./up/up.ts'),
    ),
    status: entry('Show the processes and their roles.', () => import('./up/status.ts')),
    kill: entry('Kill one process (kill -9), to watch the cluster recover.', () => import('./up/kill.ts')),
    restart: entry('Restart one process gracefully, without the others.', () => import('./up/restart.ts')),
    down: entry('Stop all processes gracefully.', () => import('./up/down.ts'), ['stop']),
    maintenance: entry(
      'Silence alerts during maintenance of a server or broker.',
      () => import('./maintenance.ts'),
    ),
    alerts: entry('List or silence alerts, or test the receivers.', () => import('./alerts.ts')),
    logs: entry('Print or follow the logs of all servers and brokers.', () => import('./logs/logs.ts')),
    rules: entry('Test alert rules against recorded history.', () => import('./rules.ts')),
    people: entry('Manage the users of the dashboard.', () => import('./people.ts'), ['users']),
  },
  'Any cluster': {
    watch: entry(
      'Start the monitor and the dashboard for a cluster that you already run.',
      () => import('./watch/watch.ts'),
    ),
    brokers: entry('List the brokers, and show the controller.', () => import('./brokers.ts')),
    schemas: entry(
      'List, show, register and delete schemas; set compatibility.',
      () => import('./schemas.ts'),
    ),
    top: entry('Watch a cluster live: brokers, topics by rate, groups by lag.', () => import('./top/top.ts')),
    doctor: entry(
      'Diagnose a cluster, a configuration or a data directory.',
      () => import('./doctor/doctor.ts'),
    ),
    'analyze-logs': entry(
      'Show a log file’s layout, its most frequent messages, and the alerts it would raise.',
      () => import('./analyze-logs/analyze-logs.ts'),
    ),
    backup: entry('Back up a running cluster; list and verify backups.', () => import('./backup.ts')),
    restore: entry('Restore from a backup, or from remote storage.', () => import('./restore/restore.ts')),
    rewind: entry('Take a stream application back to a backup.', () => import('./rewind.ts')),
    mirror: entry('Copy another Kafka cluster, with the same offsets.', () => import('./mirror/mirror.ts')),
    'ok-to-stop': entry('Check whether servers can stop without an outage.', () => import('./ok-to-stop.ts')),
    rebalance: entry('Balance bytes, replicas and leaders across brokers.', async () => ({
      run: (await import('./rebalance.ts')).rebalance,
    })),
    drain: entry('Move all replicas away from brokers.', async () => ({
      run: (await import('./rebalance.ts')).drain,
    })),
    'skip-damaged': entry('Skip records that cannot be repaired.', () => import('./skip-damaged.ts')),
    undelete: entry('Bring back a deleted topic.', () => import('./undelete.ts')),
    replay: entry('Send dead letters back to their topics.', () => import('./replay.ts')),
    'zk-history': entry('Show the changes of a znode.', () => import('./zk-history/zk-history.ts')),
    'zk-restore': entry('Write znodes back as they were.', () => import('./zk-history/zk-restore.ts')),
    'zk-settings': entry(
      'Show or change the settings that programs share in ZooKeeper.',
      () => import('./zk-settings/zk-settings.ts'),
    ),
    bench: entry('Measure a cluster in ten seconds.', () => import('./bench.ts')),
    streams: entry(
      'Show stream applications: instances, tasks, lag, restore progress.',
      () => import('./streams.ts'),
    ),
    registry: entry('Start a schema registry for any cluster.', () => import('./registry.ts')),
    clusters: entry('Save named clusters, for --cluster.', () => import('./clusters.ts')),
    commands: entry('List all commands.', async () => ({
      run: (await import('./overview.ts')).listCommands(groups),
    })),
    completion: entry('Shell completion for commands, topics, groups, znodes …', async () => ({
      run: (await import('./completion/completion.ts')).completion([...commands.keys()]),
    })),
  },
  'One server, with your own settings': {
    init: entry('Write the configuration files, to edit them.', () => import('./init.ts')),
    'zookeeper-server-start': entry('Start a ZooKeeper server.', () => server('startZooKeeper')),
    'zookeeper-server-stop': entry('Stop the ZooKeeper servers.', () => server('stopZooKeeper')),
    zkServer: entry(
      "Start, stop or check one ZooKeeper server, as ZooKeeper's own script does.",
      () => import('./servers/zk-server.ts'),
    ),
    'kafka-server-start': entry('Start a broker.', () => server('startKafka')),
    'kafka-server-stop': entry('Stop the brokers.', () => server('stopKafka')),
    'monitor-start': entry('Start the monitor.', () => server('startMonitor')),
    agent: entry(
      "Serve the logs of this machine's Apache servers to the monitor.",
      () => import('./agent/index.ts'),
    ),
    'schema-registry-start': entry('Start a schema registry.', () => server('startRegistry')),
    'dashboard-start': entry('Start the dashboard.', () => server('startDashboard')),
  },
  "Apache Kafka's tools": {
    'kafka-topics': entry(
      'Create, list, describe, alter and delete topics.',
      () => import('./apache/kafka-topics/kafka-topics.ts'),
      ['topics'],
    ),
    'kafka-console-producer': entry(
      'Send lines of standard input to a topic.',
      () => import('./apache/kafka-console-producer/kafka-console-producer.ts'),
      ['produce'],
    ),
    'kafka-console-consumer': entry(
      'Print the records of a topic.',
      () => import('./apache/kafka-console-consumer/kafka-console-consumer.ts'),
      ['consume'],
    ),
    'kafka-console-share-consumer': entry(
      'Consume a topic as a member of a share group.',
      () => import('./apache/kafka-console-share-consumer/kafka-console-share-consumer.ts'),
      ['take'],
    ),
    'kafka-consumer-groups': entry(
      'List, describe, delete and reset consumer groups.',
      () => import('./apache/kafka-consumer-groups/kafka-consumer-groups.ts'),
      ['groups'],
    ),
    'kafka-share-groups': entry(
      'List, describe, delete and reset share groups.',
      () => import('./apache/kafka-share-groups/kafka-share-groups.ts'),
      ['queues'],
    ),
    'kafka-configs': entry(
      'Describe and alter topic and broker configuration.',
      () => import('./apache/kafka-configs/kafka-configs.ts'),
      ['configs'],
    ),
    'kafka-get-offsets': entry(
      'Print partition offsets: earliest, latest, or by timestamp.',
      () => import('./apache/kafka-get-offsets.ts'),
      ['offsets'],
    ),
    'kafka-delete-records': entry(
      'Delete the records of partitions before given offsets.',
      () => import('./apache/kafka-delete-records.ts'),
    ),
    'kafka-reassign-partitions': entry(
      'Reassign partitions to other brokers or log directories.',
      () => import('./apache/kafka-reassign-partitions/kafka-reassign-partitions.ts'),
    ),
    'kafka-leader-election': entry(
      'Elect partition leaders.',
      () => import('./apache/kafka-leader-election.ts'),
    ),
    'kafka-log-dirs': entry(
      'Print log directories and the sizes of partitions.',
      () => import('./apache/kafka-log-dirs.ts'),
    ),
    'kafka-acls': entry('List, add and remove ACLs.', () => import('./apache/kafka-acls/kafka-acls.ts'), [
      'acls',
    ]),
    'kafka-delegation-tokens': entry(
      'Manage delegation tokens.',
      () => import('./apache/kafka-delegation-tokens.ts'),
    ),
    'kafka-transactions': entry(
      'List and describe transactions, and abort hanging ones.',
      () => import('./apache/kafka-transactions/kafka-transactions.ts'),
      ['transactions'],
    ),
    'kafka-cluster': entry('Print the id of the cluster.', () => import('./apache/kafka-cluster.ts')),
    'kafka-broker-api-versions': entry(
      'Print the API versions that each broker supports.',
      () => import('./apache/kafka-broker-api-versions.ts'),
      ['api-versions'],
    ),
    'kafka-streams-application-reset': entry(
      'Reset a stopped stream application.',
      () => import('./apache/kafka-streams-application-reset.ts'),
    ),
    'kafka-features': entry(
      'Print the feature levels of a cluster.',
      () => import('./apache/kafka-features.ts'),
    ),
    'kafka-replica-verification': entry(
      'Compare the replicas of partitions, record by record.',
      () => import('./apache/kafka-replica-verification/kafka-replica-verification.ts'),
    ),
    'kafka-verifiable-producer': entry(
      'Produce numbers, and report each acknowledgement. For tests.',
      () => import('./apache/kafka-verifiable-producer.ts'),
    ),
    'kafka-verifiable-consumer': entry(
      'Consume in a group, and report each event. For tests.',
      () => import('./apache/kafka-verifiable-consumer.ts'),
    ),
    'kafka-e2e-latency': entry(
      'Measure end-to-end latency, from producer to consumer.',
      () => import('./apache/kafka-e2e-latency.ts'),
    ),
    'kafka-storage': entry(
      'Format the log directories of a single node, as in Kafka 4.',
      () => import('./apache/kafka-storage.ts'),
    ),
    'kafka-dump-log': entry(
      'Dump and verify the log files of a partition.',
      () => import('./apache/kafka-dump-log/kafka-dump-log.ts'),
    ),
    'kafka-producer-perf-test': entry(
      'Measure producer throughput and latency.',
      () => import('./apache/kafka-producer-perf-test.ts'),
    ),
    'kafka-consumer-perf-test': entry(
      'Measure consumer throughput.',
      () => import('./apache/kafka-consumer-perf-test.ts'),
    ),
    'kafka-run-class': entry('Run a tool by the name of its Java class.', async () => ({
      run: (await import('./apache/kafka-run-class/kafka-run-class.ts')).runClass(findCommand),
    })),
  },
  "Apache ZooKeeper's tools": {
    'zk-cli': entry(
      'Read, write and watch znodes. Without arguments, starts a shell.',
      () => import('./apache/zk-cli.ts'),
      ['zkCli', 'zk'],
    ),
    'zookeeper-shell': entry(
      "Like zkCli.sh, with the servers' addresses first.",
      () => import('./apache/zookeeper-shell.ts'),
    ),
    zkTxnLogToolkit: entry(
      'Print, repair or truncate a transaction log.',
      () => import('./apache/zk-txn-log-toolkit/zk-txn-log-toolkit.ts'),
    ),
    zkSnapShotToolkit: entry(
      'Print the znodes and sessions in a snapshot.',
      () => import('./apache/zk-snapshot-toolkit.ts'),
    ),
    zkSnapshotComparer: entry('Compare two snapshots.', () => import('./apache/zk-snapshot-comparer.ts')),
    zkSnapshotRecursiveSummaryToolkit: entry(
      'Count znodes and bytes below each znode in a snapshot.',
      () => import('./apache/zk-snapshot-recursive-summary-toolkit.ts'),
    ),
    'zkServer-initialize': entry(
      'Create the data directories of a server.',
      () => import('./servers/zk-server-initialize.ts'),
    ),
    zkCleanup: entry('Delete old snapshots and transaction logs.', () => import('./apache/zk-cleanup.ts')),
  },
}

export const commands: ReadonlyMap<string, Entry> = new Map(Object.values(groups).flatMap(Object.entries))

/** Called by the scripts of `vivarium completion`. The help leaves it out, because users do not call it. */
const hidden: Readonly<Record<string, Entry>> = {
  complete: entry('', async () => ({
    run: (await import('./completion/complete.ts')).complete({ commands, findCommand }),
  })),
}

/** Finds a command by its name or one of its aliases. */
export function findCommand(name: string): Entry | null {
  const own = commands.get(name) ?? (Object.hasOwn(hidden, name) ? hidden[name] : undefined)
  if (own !== undefined) return own
  for (const candidate of commands.values()) if (candidate.aliases.includes(name)) return candidate
  return null
}
