// The rows of results.md: those by which users choose. `npm run bench -- --published --save` measures them;
// the others stay runnable.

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
    rows: /^(?!(produce|fetch|commit).*99th|.*fsync.*: |.*main thread|.*without it|.*one broker)/,
  },
  Streams: { only: ['exactly once'], rows: /./ },
  Clients: {
    only: ['kafkajs API: write 100 bytes, one', 'kafkajs API: read 100 bytes, one record'],
    rows: /./,
  },
  Logs: { only: [''], rows: /^backlog$|^line to webhook,|^idle agent: CPU/ },
  Recovery: { only: [''], rows: /./ },
  Idle: { only: [''], rows: /./ },
}
