/**
 * Code whose verdicts no simulation checks, with its nearest tests of `npm test`, the fastest first. Patterns
 * are below `packages/`.
 */
export const areas: Readonly<Record<string, { sources: string[]; tests: string[] }>> = {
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
    tests: ['dashboard/test/{record-files,transfers}.unit.test.ts', 'dashboard/test/records.test.ts'],
  },
  incidents: {
    sources: [
      'monitor/src/alerts/{incidents,causes}.ts',
      'dashboard/src/server/alerts/{incidents,episodes,diagnosis,failures,key-events,log-evidence}.ts',
    ],
    tests: ['{monitor,dashboard}/test/incident*.unit.test.ts'],
  },
}
