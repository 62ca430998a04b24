// For the tool that rewinds an application. These names may change in any release.

export {
  changelogOf,
  descriptionsTopicOf,
  isInternalName,
  processedTopicOf,
  rewindMarkerOf,
  unfinishedRewindAmong,
} from './own-topics.ts'
export { hasEpoch } from './runtime/epochs.ts'
export { readOffsetCopies } from './runtime/offset-copies.ts'
