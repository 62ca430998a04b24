import { KeyMap } from '../../src/compaction/key-map.ts'
import { LeaderEpochs } from '../../src/leader-epochs.ts'
import { LogWriter } from '../../src/log-writer.ts'
import { ProducerState } from '../../src/producers/producer-state.ts'
import { IndexFile } from '../../src/segments/index-file.ts'
import { SegmentFiles } from '../../src/segments/segment-files.ts'

/** Replaces a method or getter. Returns a function that restores it. */
function replace(target: object, name: string, descriptor: PropertyDescriptor): () => void {
  const original = Object.getOwnPropertyDescriptor(target, name)!
  Object.defineProperty(target, name, { ...descriptor, configurable: true })
  return () => Object.defineProperty(target, name, original)
}

const nothing = async () => {}

/** Bugs that are put into the real code, to test that crash images find them. */
export const plantedMistakes: Record<string, () => () => void> = {
  'acknowledges what is only with the system': () =>
    replace(LogWriter.prototype, 'safeOffset', {
      get(this: LogWriter) {
        return this.writtenOffset
      },
    }),
  'never syncs a segment': () => replace(SegmentFiles.prototype, 'sync', { value: nothing }),
  'forgets the leader epochs that a cut removes': () =>
    replace(LeaderEpochs.prototype, 'truncateFromEnd', { value: () => {} }),
  'leaves index entries behind a cut': () => replace(IndexFile.prototype, 'truncateTo', { value: () => {} }),
  'forgets which transactions were aborted': () =>
    replace(SegmentFiles.prototype, 'noteAborted', { value: () => {} }),
  'writes snapshots in which no producer is': () => {
    const empty = new ProducerState().encode()
    return replace(ProducerState.prototype, 'encode', { value: () => empty })
  },
  'compacts the newest record of a key away': () => {
    const { get } = KeyMap.prototype
    return replace(KeyMap.prototype, 'get', {
      value(this: KeyMap, ...key: Parameters<KeyMap['get']>) {
        return get.apply(this, key) + 1
      },
    })
  },
}
