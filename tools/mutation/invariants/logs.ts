import type { Breaches } from './breach.ts'

export const logs: Breaches = {
  'kafka-protocol/src/compression/reused-context.ts': [
    {
      right: 'unused[0] === 0 || ',
      wrong: '',
      test: 'kafka-protocol/test/reused-context.unit.test.ts',
      title: 'returns the whole result or none',
    },
  ],
  'monitor/src/collect/log-files/log-follower.ts': [
    {
      right: ' || !(await isCopyOf(file, this.#own!.id))',
      wrong: '',
      test: 'monitor/test/collect/log-rotation.thorough.test.ts',
      title: 'grows beyond the old position',
    },
    {
      right: 'if (!isMerelyTruncated)',
      wrong: 'if (false)',
      test: 'monitor/test/collect/log-rotation.thorough.test.ts',
      title: 'a file deleted while the reader was stopped',
    },
    {
      right: 'id: this.#own!.id,',
      wrong: 'id: seen.id,',
      test: 'monitor/test/collect/log-shipping.test.ts',
      title: 'the copy that copytruncate makes',
    },
  ],
  'log-feed/src/node/rotation-tracker.ts': [
    {
      right: 'damage ?? generation?.gapAfter',
      wrong: 'damage',
      test: 'monitor/test/collect/log-rotation.thorough.test.ts',
      title: 'deleted before the reader saw them',
    },
    {
      right: 'file.readers === 0 && ',
      wrong: '',
      test: 'monitor/test/collect/log-rotation.thorough.test.ts',
      title: 'stays open for its last reader',
    },
    {
      right: ' && nowMs - file.usedMs < holdMs',
      wrong: '',
      test: 'monitor/test/collect/log-rotation.thorough.test.ts',
      title: 'is held open for five minutes',
    },
  ],
  'log-feed/src/node/rotation-order.ts': [
    {
      right: 'compressed.filter(file => !originals.some(original => isCopy(file, original)))',
      wrong: 'compressed',
      test: 'monitor/test/collect/log-rotation.thorough.test.ts',
      title: 'is listed once beside',
    },
  ],
  'monitor/src/collect/log-topics/topic-lines.ts': [
    {
      right: 'due.push(',
      wrong: 'due.unshift(',
      test: 'monitor/test/collect/shipped-logs.unit.test.ts',
      title: 'lines are released early',
    },
    {
      right: 'this.#heldBytes > maxBytes || ',
      wrong: '',
      test: 'monitor/test/collect/shipped-logs.unit.test.ts',
      title: 'lines are released early',
    },
    {
      right: ' || line.arrivedMs + maxHoldMs <= nowMs',
      wrong: '',
      test: 'monitor/test/collect/shipped-logs.unit.test.ts',
      title: 'whose last piece never arrives',
    },
    {
      right: 'this.#moveInto(head, more)\n    this.#release(head)',
      wrong: 'this.#release(head)',
      test: 'monitor/test/collect/shipped-logs.unit.test.ts',
      title: 'a stack trace is attached to the entry',
    },
  ],
  'monitor/src/parse/free-layout.ts': [
    {
      right: 'isGuessed: !(',
      wrong: 'isGuessed: false && !(',
      test: 'monitor/test/parse/any-layout.unit.test.ts',
      title: 'matches after unknown header fields only if',
    },
    {
      right: 'level === null || !isEntry',
      wrong: '!isEntry',
      test: 'monitor/test/parse/any-layout.unit.test.ts',
      title: 'a line without a log level is reported',
    },
    {
      right: 'tokens < maxTokens',
      wrong: 'true',
      test: 'monitor/test/parse/any-layout.unit.test.ts',
      title: 'the search for a level ends',
    },
    {
      right: 'maxHeaderLength = 1_000',
      wrong: 'maxHeaderLength = Infinity',
      test: 'monitor/test/parse/any-layout.unit.test.ts',
      title: 'the search for a level ends',
    },
  ],
  'monitor/src/publish/log-shipper.ts': [
    {
      right: 'await this.#connection.send(',
      wrong: 'void this.#connection.send(',
      test: 'monitor/test/collect/log-relay.test.ts',
      title: 'after one that was not acknowledged',
    },
    {
      right: 'records[end]?.topic === records[start]!.topic',
      wrong: 'end < records.length',
      test: 'monitor/test/collect/log-relay.test.ts',
      title: 'the publisher loses no line',
    },
    {
      right: 'onGap: this.#onLoss',
      wrong: 'onGap() {}',
      test: 'monitor/test/collect/log-relay.test.ts',
      title: 'rotated away while it was down',
    },
    {
      right: 'await this.#findPublished()',
      wrong: 'null',
      test: 'monitor/test/collect/log-relay.test.ts',
      title: 'rotated away while it was down',
    },
  ],
  'monitor/src/publish/relayed-runs.ts': [
    {
      right: '(run.afterOffset ?? run.offsets[0] ?? run.lastOffset) <= last',
      wrong: 'true',
      test: 'monitor/test/collect/log-relay.test.ts',
      title: 'only if they directly follow',
    },
    {
      right: 'this.#bytes > maxBytes || ',
      wrong: '',
      test: 'monitor/test/collect/log-relay.test.ts',
      title: 'the oldest relayed entries are dropped',
    },
  ],
}
