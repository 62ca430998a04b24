// The rows of results.md: those by which users choose. `npm run bench -- --published --save` measures them;
// the others stay runnable.
import * as clients from './clients.ts'
import * as idle from './idle.ts'
import * as logs from './logs.ts'
import * as recovery from './recovery.ts'
import * as scale from './scale.ts'

interface Selection {
  /** The workloads to run, as for `--only`. */
  readonly only: readonly string[]
  readonly rows: RegExp
}

export const published: Readonly<Record<string, Selection>> = {
  ZooKeeper: { only: [''], rows: /pipelined$|^three servers: (CPU|one write|memory|another)/ },
  Scale: { only: ['start with'], rows: /^start with/ },
  Kafka: {
    only: [
      'produce, 16 KB',
      'produce, 1 MB',
      'in lz4',
      'produce with TLS, 1 MB',
      'fetch, ',
      'transactions',
      'acks=all, 16 KB',
      'acks=all, 1 MB',
      'fsync',
      'fan-out',
      'lone record',
      'cold history',
      'kill -9 of a broker',
    ],
    rows: /^(?!(produce|fetch|commit).*99th|.*fsync.*: |.*main thread|.*without it|.*: memory)/,
  },
  Streams: { only: ['exactly once'], rows: /./ },
  Clients: {
    only: ['kafkajs API: write 100 bytes, one', 'kafkajs API: read 100 bytes, one record'],
    rows: /./,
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
  ZooKeeper: `Znodes have 100 bytes. Pipelined loads use 8 connections with 64 requests in flight on each. The election after \`kill -9\` of the leader is
timed on a new ensemble in each round.`,
  'Kafka: produce': 'One broker. The figures of lz4 count the bytes before compression.',
  'Kafka: fetch': `In the rows "cold history", six connections read 1 GB that is evicted from the page cache every 250 ms, while a group reads 1,000 new records/s
from the same broker.

In the rows "lone record", a record is timed from franz-go's producer, which lingers for 5 ms, through three brokers to a consumer. The
record spends most of that time waiting, so compiled code matters little, and the warm-up gets only a quarter of the usual time limit.`,
  'Kafka: replication': `With fsync, the topic has \`flush.messages=1\`, and each partition has a producer of 16 KB batches. All three brokers share one disk. Memory is
measured during the last load of this table. Kafka 4 runs only the summary's loads, so its heap may have grown less by then.
Apache's brokers have a heap limit of 1 GB each.`,
  'Kafka: application loads': `A producer of franz-go writes keyed records of 1 KB to three brokers, with \`acks=all\` and a linger of 5 ms, while ten groups read along. Latencies are
end to end. At 200 records/s each record is a batch of its own. To find the highest rate, the benchmark tries different rates for 1.5 s
each, and keeps the highest rate whose latency stays within 100 ms. The result varies severalfold when the machine stalls. If even
250 records/s is too slow, the round counts as 125, because a ratio needs a value above 0.`,
  'Kafka: transactions': `Eight producers run one transaction after another on one broker. Apache's broker makes them back off for 20 ms while it ends their previous
transaction, so few of them commit at the same time. The row of the lone producer compares a commit without that difference.`,
  'Kafka: failover': `Three producers, each with another client library, write steadily to 12 partitions on three brokers. One broker, which is not the controller,
is killed. Timeouts of brokers and producers have their defaults.`,
  Scale: scale.method,
  Streams:
    "Vivarium's streams and Kafka Streams 3.9 run in turn on a Vivarium broker, which has one core. The application has another core.",
  Clients: clients.method,
  Logs: logs.method,
  Recovery: recovery.method,
  Idle: idle.method,
}
