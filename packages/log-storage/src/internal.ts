// For Vivarium's own packages. Not part of the public API.
export type { KeptLog } from './directories/kept-logs.ts'
export { readLastRun } from './directories/run-mark.ts'
export { ArchivedObjectError, contentOf } from './remote/object-store.ts'
export { objectEndings, objectName, segmentOfManifest } from './remote/remote-segment.ts'
export { abortMarker } from './remote/restored-segments.ts'
export { withRetries } from './remote/retries.ts'
export { epochIndex } from './remote/segment-indexes.ts'
export { readIndexes } from './remote/segment-objects.ts'
