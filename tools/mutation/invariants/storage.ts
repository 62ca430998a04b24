import type { Breaches } from './breach.ts'

export const storage: Breaches = {
  'log-storage/src/compaction/compaction.ts': [
    {
      right: '!batch.isControl && !transactions.onDataBatch(batch)',
      wrong: '!batch.isControl',
      test: 'log-storage/test/compaction.test.ts',
      title: 'records of aborted transactions are removed',
    },
    {
      right: '!hasData && this.#hasPassed(batch.deleteHorizonMs)',
      wrong: 'true',
      test: 'log-storage/test/compaction.test.ts',
      title: 'records of aborted transactions are removed',
    },
    {
      right: ' || this.#isLastOfProducer(batch)',
      wrong: '',
      test: 'log-storage/test/compaction.test.ts',
      title: 'records of aborted transactions are removed',
    },
    {
      right: 'nowMs, deleteRetentionMs, keepsExpired }',
      wrong: 'nowMs, deleteRetentionMs: 0, keepsExpired }',
      test: 'log-storage/test/compaction.test.ts',
      title: 'a tombstone removes its key immediately',
    },
    {
      right: 'await files.sync()',
      wrong: '',
      test: 'log-storage/test/compaction.test.ts',
      title: 'the result of a compaction survives a power loss',
    },
    {
      right: 'batch.validate()',
      wrong: '',
      test: 'log-storage/test/compaction.test.ts',
      title: 'a compaction fails at a batch with a wrong checksum',
    },
    {
      right: 'if (left === null) return true',
      wrong:
        "if (left === null) return true; if (left !== 'unchanged') left.writeBigInt64BE(left.readBigInt64BE() + 1n)",
      test: 'log-storage/test/compaction.test.ts',
      title: 'the newest record of each key stays',
    },
  ],
  'log-storage/src/compaction/log-compactor.ts': [
    {
      right: 'if (hasMarkers)',
      wrong: 'if (false)',
      test: 'log-storage/test/compaction.test.ts',
      title: 'a power loss cannot undo its commit',
    },
  ],
  'log-storage/src/compaction/expired-tombstones.ts': [
    {
      right: 'await this.#checkpoint()',
      wrong: 'void this.#checkpoint()',
      test: 'log-storage/test/expired-tombstones.unit.test.ts',
      title: 'only after their offset has been checkpointed',
    },
  ],
  'log-storage/src/directories/duplicate-logs.ts': [
    {
      right: '!hasSeveralTopics || copy.log.topicId === log.topicId',
      wrong: 'true',
      test: 'broker/test/simulation/deletion/failed-disks.slow.test.ts',
      title: 'does not replace the log of a new topic',
    },
  ],
  'log-storage/src/integrity/log-repairer.ts': [
    {
      right: 'copy.isCommitted && matches',
      wrong: 'matches',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'only if it is committed',
    },
    {
      right: 'await files.sync()',
      wrong: '',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'a repaired segment is no longer damaged',
    },
    {
      right: "isGap ? 'gap' : 'lost'",
      wrong: "'gap'",
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'only if it is committed',
    },
    {
      right: 'isIncomplete && !sources.haveAllResponded',
      wrong: 'false',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'no offset counts as lost',
    },
  ],
  'log-storage/src/integrity/log-verifier.ts': [
    {
      right: 'if (part.nextOffset <= offset) continue',
      wrong: 'if (part.nextOffset <= offset || isFlawed(part)) continue',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'does not move past the damage',
    },
    {
      right: 'damage => damage.blocksReads',
      wrong: '() => false',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'a log serves no record while',
    },
    {
      right: 'this.#internals.lacksProducers || this.#damage.values()',
      wrong: 'this.#damage.values()',
      test: 'log-storage/test/unknown-producers.unit.test.ts',
      title: 'a log serves no record while',
    },
    {
      right: 'this.#damage.delete(info)',
      wrong: 'continue',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'a repaired segment is no longer damaged',
    },
  ],
  'log-storage/src/segments/segment-info.ts': [
    {
      right: 'Math.max(timestampMs, arrivedMs)',
      wrong: 'timestampMs',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'retention keeps recent records',
    },
  ],
  'log-storage/src/integrity/salvage.ts': [
    {
      right: 'next === null && last.position === last.end',
      wrong: 'false',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'is still damaged after a',
    },
    {
      right: 'tail.offset < this.provenEnd',
      wrong: 'false',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'keeps the offsets that it provably had',
    },
    {
      right: 'hasLostPower && !isClean',
      wrong: '!isClean',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'a flaw before valid batches is damage',
    },
  ],
  'log-storage/src/integrity/survey.ts': [
    {
      right: 'followsGap && !isConfirmed',
      wrong: 'false',
      test: 'log-storage/test/survey.unit.test.ts',
      title: 'the survey of a segment',
    },
    {
      right: "this.#extend('damaged', held.offset, held.position)",
      wrong: 'void 0',
      test: 'log-storage/test/survey.unit.test.ts',
      title: 'the survey of a segment',
    },
  ],
  'log-storage/src/log-catalogue.ts': [
    {
      right: 'baseOffset < active.baseOffset',
      wrong: 'baseOffset <= active.baseOffset',
      test: 'log-storage/test/log-catalogue.unit.test.ts',
      title: 'in strictly ascending order',
    },
  ],
  'log-storage/src/remote/s3-connection.ts': [
    {
      right: 'aws.proxyEnv !== null && !this.#isDirect',
      wrong: 'aws.proxyEnv !== null',
      test: 'log-storage/test/s3-services.slow.test.ts',
      title: 'is never asked through the proxy',
    },
    {
      right: 'credentials: () => config.credentials().catch(asCredentialsError),',
      wrong: '',
      test: 'log-storage/test/s3-services.slow.test.ts',
      title: 'its role is assumed directly',
    },
  ],
  'log-storage/src/integrity/raw-segment.ts': [
    {
      right: 'batch.validate()',
      wrong: '',
      test: 'log-storage/test/damage.unit.test.ts',
      title: 'does not move past the damage',
    },
  ],
}
