/**
 * Code that guards data, or whose verdicts no simulation checks, with its nearest tests, the fastest first.
 * Patterns are below `packages/`.
 */
export const areas: Readonly<Record<string, { sources: string[]; tests: string[] }>> = {
  storage: {
    sources: [
      'log-storage/src/{compaction/compaction,integrity/{survey,salvage},log-catalogue,retention}.ts',
    ],
    tests: [
      'log-storage/test/{survey,log-catalogue,retention,damage,old-formats}.unit.test.ts',
      'log-storage/test/{compaction,a-partitions-log,start-and-end.unit}.test.ts',
    ],
  },
  replication: {
    sources: ['broker/src/replication/{truncation,isr-changes,outdated-followers}.ts'],
    tests: [
      'broker/test/{following-a-leader,in-sync-replicas,outdated-followers}.unit.test.ts',
      'broker/test/simulation/deletion/outdated-followers.thorough.test.ts',
    ],
  },
  transactions: {
    sources: [
      'log-storage/src/producers/producer-state.ts',
      'broker/src/transactions/{transaction,commit-pause}.ts',
    ],
    tests: ['{log-storage/test/producer,broker/test/transactions/}*.unit.test.ts'],
  },
  zab: { sources: ['zab/src/*.ts'], tests: ['zab/test/*.unit.test.ts', 'zab/test/exhaustive.slow.test.ts'] },
  backup: {
    sources: ['backup/src/take/{partition-copy,tombstones}.ts'],
    tests: [
      'backup/test/{partition-copy.thorough,tombstones.slow}.test.ts',
      'backup/test/simulated.slow.test.ts',
    ],
  },
  comparisons: {
    sources: [
      'registry/src/schemas/*/compa*.ts',
      'registry/src/schemas/json/{*-rules,constraints,disjointness,equality,numbers}.ts',
    ],
    tests: [
      'registry/test/schemas/rules.unit.test.ts',
      'registry/test/{compatibility,schemas/{avro,json,protobuf}}.unit.test.ts',
    ],
  },
  kafkajs: {
    sources: ['kafkajs/src/**/*.ts'],
    tests: [
      'kafkajs/test/*.unit.test.ts',
      'kafkajs/test/differential.test.ts',
      'kafkajs/test/!(*.unit|differential).test.ts',
    ],
  },
  transfers: {
    sources: ['dashboard/src/server/records/{copier,csv,export,import*,transfer*}.ts'],
    tests: [
      'dashboard/test/{record-files,transfers}.unit.test.ts',
      'dashboard/test/records.thorough.test.ts',
    ],
  },
  incidents: {
    sources: [
      'monitor/src/alerts/{incidents,causes}.ts',
      'dashboard/src/server/alerts/{incidents,episodes,diagnosis,failures,key-events,log-evidence}.ts',
    ],
    tests: ['{monitor,dashboard}/test/incident*.unit.test.ts'],
  },
}
