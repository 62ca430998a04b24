import { MalformedBytesError } from '@vivarium/bytes'
import {
  MissingObjectError,
  type ObjectStore,
  type RemoteSegment,
  readSegment,
  type SegmentName,
} from '@vivarium/log-storage'
import { Semaphore } from '@vivarium/platform'

const concurrency = 8

export interface StoredSegments {
  readonly segments: readonly RemoteSegment[]
  /** An error message for each segment whose manifest is corrupt. */
  readonly unreadable: readonly string[]
}

/** Reads the manifests of these segments. Leaves out those that were deleted in the meantime. */
export async function readSegments(
  store: ObjectStore,
  names: readonly SegmentName[],
): Promise<StoredSegments> {
  const segments: RemoteSegment[] = []
  const unreadable: string[] = []
  const requests = new Semaphore(concurrency)
  let hasFailed = false
  const read = async (name: SegmentName) => {
    try {
      if (!hasFailed) segments.push(await readSegment(store, name))
    } catch (error) {
      if (error instanceof MalformedBytesError) unreadable.push(error.message)
      else if (!(error instanceof MissingObjectError)) {
        hasFailed = true
        throw error
      }
    }
  }
  await Promise.all(names.map(name => requests.run(() => read(name))))
  return {
    segments: segments.sort((a, b) => a.startOffset - b.startOffset || a.createdMs - b.createdMs),
    unreadable: unreadable.sort(),
  }
}
