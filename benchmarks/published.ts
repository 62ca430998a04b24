// Selects the rows of results.md, which are the rows that matter most to users who compare systems.
// `npm run bench -- --published --save` measures these rows. Without `--published`, all rows are measured.
import * as clients from './suites/clients.ts'
import * as distance from './suites/distance.ts'
import * as idle from './suites/idle.ts'
import * as interfaces from './suites/interfaces/index.ts'
import * as controller from './suites/large-cluster/takeover.ts'
import * as logs from './suites/logs.ts'
import * as nexmark from './suites/nexmark.ts'
import * as production from './suites/production.ts'
import * as recovery from './suites/recovery.ts'
import * as scale from './suites/scale.ts'

interface Selection {
  /** The workloads to run, as for `--only`. */
  readonly only: readonly string[]
  readonly rows: RegExp
}

export const published: Readonly<Record<string, Selection>> = {
  ZooKeeper: { only: [''], rows: /pipelined$|^three servers: (CPU|one write|memory|another)/ },
  Scale: { only: ['start with'], rows: /^start with/ },
  Controller: { only: ['200,000'], rows: /takeover: controller's memory|turn$/ },
  Kafka: {
    only: [
      'produce, 16 KB',
      'produce, 1 MB',
      'produce, one record',
      'in lz4',
      'produce with TLS, 1 MB',
      'fetch, ',
      'fetch with TLS, 1 MB',
      'fetch with TLS, 64 KB',
      'transactions',
      'acks=all, 16 KB',
      'acks=all, 1 MB',
      'fsync',
      'production path',
      'cold history',
      'kill -9 of a broker',
    ],
    rows: /^(?!(produce|fetch|commit).*99th|.*fsync.*: |.*of the main thread|.*: memory|.*librdkafka)/,
  },
  Distance: { only: [''], rows: /./ },
  Streams: { only: ['exactly once', 'log files'], rows: /./ },
  Nexmark: { only: [''], rows: /./ },
  Clients: {
    only: [
      'write 100 bytes, one',
      'write 1000 bytes, 100',
      'API: read 100 bytes, one record',
      'read 1000 bytes, one batch',
      '1,000 keys',
    ],
    rows: /./,
  },
  Interfaces: {
    only: [
      'produce, 10,000',
      'produce, 1,000,000',
      'at a distance, 1,000,000',
      'consume, 10,000',
      'consume, 1,000,000',
      'with a filter',
      'doctor, 1,000',
      'analyze-logs, 500,000',
      'ls -R, 50,000',
      'deleteall, 50,000',
      'read, 50,000',
      'add to a counter',
      'import, 1,000,000',
      'check Protobuf, 10,000',
      'read JSON Schema, 200,000',
      'job queue, 100,000',
    ],
    rows: /^produce, |(?<!memory)$/,
  },
  Logs: {
    only: ['idle agent', 'line to webhook,', 'backlog'],
    rows: /^backlog|^line to webhook,|^idle agent: CPU/,
  },
  Recovery: { only: [''], rows: /./ },
  Idle: { only: [''], rows: /./ },
}

/** The sections of results.md in order, each with the method of its rows. */
export const sections: Readonly<Record<string, string>> = {
  ZooKeeper: `Each znode holds 100 bytes. Pipelined workloads use 8 connections, with 64 requests in flight on each connection. To measure
failover, each round starts a new ensemble, kills its leader with \`kill -9\`, and waits until another server is the leader.`,
  'Kafka: produce': `These workloads write to six partitions of a single broker. The lz4 rows count bytes before compression. "The disk alone" is a loop that
appends batches to six files, and syncs each batch. With large batches, that rate bounds our broker, whereas a burst of one second mostly
fits into Apache's page cache. So these ratios depend on the disk: with 1 MB batches, one that syncs 1,800 MB/s gave 0.91. The rows
"until the disk has them" include the time in which the page cache is written, and there the disk alone gets batches of 1 MB.`,
  'Kafka: fetch': `The "64 KB" rows read batches of 16 KB over twelve connections. The "one batch" rows have the same limit, but larger batches and only six
connections, so their rate depends more on the latency of a request.

Without TLS, the ratios depend on the kernel and on TCP's congestion control. On another kernel, the timer with which BBR paces packets took
a quarter of our broker's CPU time, and the ratio at 1 MB was 0.70 with BBR and 1.22 with Reno, which does not pace.

The "cold history" rows measure reads from disk. Six connections read 1 GB of old records, which the benchmark evicts from the
page cache every 250 ms. Meanwhile, a consumer group reads 1,000 new records per second from the same broker, and reports their latency,
both without that reading and beside it.`,
  'Kafka: replication': `All three brokers share one disk. In the fsync rows, each partition has its own producer, which sends 16 KB batches.
These rows set the topic's \`flush.messages\`.

Memory is measured during the last workload of this table. Each Apache broker has a heap limit of 1 GB. Kafka 4 runs fewer workloads before
that measurement than the other systems do, which may lower its memory use.`,
  'Kafka: production path': production.method,
  'Kafka: transactions': `Eight producers run transactions back to back on one broker. Apache Kafka makes a producer back off for 20 ms while the
broker completes that producer's previous transaction. That limits its rate. The latency of a commit is measured separately, while the
producers offer both brokers the same rate.`,
  'Kafka: failover': `Producers of different client libraries write steadily to 12 partitions on three brokers. The benchmark kills a broker that is not the
controller, and reports a producer's slowest write. Brokers and producers use their default timeouts.`,
  Distance: distance.method,
  Scale: scale.method,
  Controller: controller.method,
  Streams:
    "The same application runs with Vivarium's stream library and with Kafka Streams 3.9, against a Vivarium broker. The broker and the application each have one core.",
  Nexmark: nexmark.method,
  Clients: clients.method,
  Interfaces: interfaces.method,
  Logs: logs.method,
  Recovery: recovery.method,
  Idle: idle.method,
}
