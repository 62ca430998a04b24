import type { Breaches } from './breach.ts'

export const operations: Breaches = {
  'container/src/tasks/resize-ensemble.ts': [
    {
      right: 'await this.#members.problemWith(id, joinTimeoutMs)',
      wrong: 'null',
      test: 'container/test/ensemble-growth.unit.test.ts',
      title: 'a new server that does not get the data never votes',
    },
  ],
  'cli/src/tool/short-name.ts': [
    {
      right: 'yieldsAbbreviations: true',
      wrong: 'yieldsAbbreviations: false',
      test: 'cli/test/tool/short-grammar.unit.test.ts',
      title: 'abbreviations mean the same',
    },
  ],
  'container/src/tasks/prepare-resize.ts': [
    {
      right: 'if (isShrinking)',
      wrong: 'if (false)',
      test: 'container/test/tasks.slow.test.ts',
      title: 'before the TLS certificate is issued',
    },
    {
      right: ' || error instanceof ToolError',
      wrong: '',
      test: 'container/test/tasks.slow.test.ts',
      title: 'before the TLS certificate is issued',
    },
    {
      right: '!ids.some(id => withReplicas.has(id))',
      wrong: 'true',
      test: 'container/test/hooks.unit.test.ts',
      title: 'even if its drain has reported success',
    },
  ],
  'container/src/tasks/hooks.ts': [
    {
      right: 'await release.deleteEarlierJobs()',
      wrong: 'await release.deleteEarlierJobs(); await createMissingSecrets(context, release)',
      test: 'container/test/hooks.unit.test.ts',
      title: 'creates no Secret',
    },
    {
      right: '.prepared !== revision',
      wrong: '.prepared !== null',
      test: 'container/test/hooks.unit.test.ts',
      title: 'a repeated Job creates no second Secret',
    },
  ],
  'container/src/tasks/provision.ts': [
    {
      right: 'await history?.remember([...items, ...retired])\n  const problems',
      wrong: 'const problems',
      test: 'container/test/hooks.unit.test.ts',
      title: 'records an item before it creates it',
    },
    {
      right: 'if (!isRefusal) throw error',
      wrong: 'throw error',
      test: 'container/test/tasks.slow.test.ts',
      title: 'provisioning creates the valid topics',
    },
  ],
  'container/src/tasks/unsafe-removals.ts': [
    {
      right: "acl.permissionType === 'DENY'",
      wrong: 'false',
      test: 'container/test/hooks.unit.test.ts',
      title: 'never removes a denial',
    },
  ],
  'container/src/tasks/remover.ts': [
    {
      right: 'reasonToKeepSetting(current)',
      wrong: 'null',
      test: 'container/test/tasks.slow.test.ts',
      title: 'provisioning removes only what it has declared',
    },
    {
      right: "if (current.value?.trim() !== value.trim()) return 'changed'",
      wrong: '',
      test: 'container/test/tasks.slow.test.ts',
      title: 'provisioning removes only what it has declared',
    },
  ],
  'dashboard/src/server/records/scan.ts': [
    {
      right: 'decoder.isMasked(cursor)',
      wrong: 'false',
      test: 'dashboard/test/users.slow.test.ts',
      title: 'contains a masked value, or depends on one',
    },
    {
      right: 'step.firstOffset < end',
      wrong: 'false',
      test: 'dashboard/test/scan.unit.test.ts',
      title: 'a scan reports a corrupt batch',
    },
    {
      right: 'records.push(record)',
      wrong: 'records.unshift(record)',
      test: 'dashboard/test/scan.unit.test.ts',
      title: 'a scan reports a corrupt batch',
    },
    {
      right: 'records.length < maxChunkRecords && ',
      wrong: '',
      test: 'dashboard/test/scan.unit.test.ts',
      title: 'a chunk of a scan ends',
    },
    {
      right: ' && performance.now() < sliceEndMs',
      wrong: '',
      test: 'dashboard/test/scan.unit.test.ts',
      title: 'a chunk of a scan ends',
    },
    {
      right: 'this.filter.matches(record)',
      wrong: 'this.filter.matches(new ScannedRecord(metadata, stored))',
      test: 'dashboard/test/users.slow.test.ts',
      title: 'masked fields cannot be read in any way',
    },
  ],
  'cli/src/commands/apache/kafka-reassign-partitions/kafka-reassign-partitions.ts': [
    {
      right: 'if (moving.size === 0 && ',
      wrong: 'if (moving.size < plan.length && ',
      test: 'cli/test/operations/jobs.slow.test.ts',
      title: 'only when all its parts have ended',
    },
    {
      right: 'moving.size === 0 && ',
      wrong: '',
      test: 'cli/test/operations/jobs.slow.test.ts',
      title: 'while a part of its plan still runs',
    },
  ],
  'cli/src/commands/apache/kafka-topics/replication.ts': [
    {
      right: 'left.length === 0',
      wrong: 'left.length < moves.length',
      test: 'cli/test/operations/jobs.slow.test.ts',
      title: 'while a part of its plan still runs',
    },
  ],
  'dashboard/src/server/moves/moves.ts': [
    {
      right: 'listPartitionReassignments()).length === 0',
      wrong: 'listPartitionReassignments()).length <= 1',
      test: 'cli/test/operations/jobs.slow.test.ts',
      title: 'while a part of its plan still runs',
    },
  ],
}
