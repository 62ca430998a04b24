import type { Breaches } from './breach.ts'

const afterCrashes = {
  test: 'log-storage/test/crash-images/crash-images.slow.test.ts',
  title: 'after a crash at any moment',
}

/** Bugs of a log that show only in what a crash leaves on the disk. */
export const crashImages: Breaches = {
  'log-storage/src/log-writer.ts': [
    // Acknowledges what is only in the page cache.
    {
      right: '? Math.min(this.#readableOffset, this.#recoverableOffset)',
      wrong: '? this.#readableOffset',
      ...afterCrashes,
    },
  ],
  'log-storage/src/segments/segment-files.ts': [
    // Never syncs a segment.
    { right: 'async sync(): Promise<void> {', wrong: 'async sync() { return;', ...afterCrashes },
    // Forgets which transactions were aborted.
    {
      right: 'this.#aborted.add((bytes, at) => writeAborted(bytes, at, transaction))',
      wrong: '',
      ...afterCrashes,
    },
  ],
  'log-storage/src/leader-epochs.ts': [
    // Keeps the leader epochs that a truncation removes.
    {
      right: 'this.#entries = this.#entries.filter(entry => entry.startOffset < endOffset)',
      wrong: '',
      ...afterCrashes,
    },
  ],
  'log-storage/src/segments/index-file.ts': [
    // Leaves index entries behind a truncation.
    { right: 'if (count >= this.count) return', wrong: 'if (true) return', ...afterCrashes },
  ],
  'log-storage/src/producers/producer-state.ts': [
    // Writes snapshots without producers.
    {
      right: 'encode(): Buffer {',
      wrong: 'encode() { if (this.#producers.size > 0) return new ProducerState().encode();',
      ...afterCrashes,
    },
  ],
  'log-storage/src/compaction/key-map.ts': [
    // Compacts the newest record of a key away.
    {
      right: '-1 : this.#baseOffset + relative',
      wrong: '-1 : this.#baseOffset + relative + 1',
      ...afterCrashes,
    },
  ],
}
