import type { RemotePartition } from '@vivarium/log-storage'
import { assert } from '@vivarium/platform'
import { BackupError } from '../backup-error.ts'
import type { SavedPage, SavedSegment, SegmentList } from '../repository/format.ts'
import type { Generation } from '../repository/generation.ts'
import { segmentName } from '../repository/object-names.ts'
import type { Repository } from '../repository/repository.ts'

/**
 * The maximum number of segments per partition that a manifest lists directly. Beyond that, older segments
 * are listed in separate page objects.
 */
const maxUnpagedSegments = 16
const maxSegmentsPerPage = 256

/**
 * The list of a partition's backed-up segments. Every backup adds one segment for each partition that has new
 * records, so a flat list in the manifest would make each backup slower than the previous backup. Older
 * segments are therefore listed in separate objects, called pages, which later backups refer to without
 * reading them.
 *
 * Invariant: the newest segment is never in a page.
 */
export class SegmentChain implements SegmentList {
  pages: SavedPage[] = []
  segments: SavedSegment[] = []
  readonly #repository: Repository
  readonly #generation: Generation
  readonly #partition: RemotePartition

  constructor(repository: Repository, generation: Generation, partition: RemotePartition) {
    this.#repository = repository
    this.#generation = generation
    this.#partition = partition
  }

  get last(): SavedSegment | undefined {
    return this.segments.at(-1)
  }

  replace({ pages, segments }: SegmentList): void {
    this.pages = [...pages]
    this.segments = [...segments]
  }

  append(segment: SavedSegment): void {
    assert(segment.startOffset >= (this.last?.endOffset ?? 0), 'the segments of a partition do not overlap')
    this.segments.push(segment)
  }

  /** Returns all segments; null if a page is missing or damaged. */
  readAll(): Promise<SavedSegment[] | null> {
    return this.#repository.segmentsOf(this).catch(nullIfDamaged)
  }

  /** Whether all of the partition's pages are readable, and all of its segments are present in `objects`. */
  async isStoredIn(objects: ReadonlySet<string>): Promise<boolean> {
    return (
      (await this.readAll())?.every(segment => objects.has(segmentName(this.#partition, segment))) ?? false
    )
  }

  /**
   * Drops the segments that end before the log start offset. Returns false if a page is missing or damaged.
   */
  async dropBefore(startOffset: number): Promise<boolean> {
    const isNeeded = (segment: SavedSegment) => segment.endOffset > startOffset
    while (this.pages[0] !== undefined && this.pages[0].firstEndOffset <= startOffset) {
      const needed = (await this.#repository.readPage(this.pages[0]).catch(nullIfDamaged))?.filter(isNeeded)
      if (needed === undefined) return false
      if (needed.length === 0) this.pages.shift()
      else this.pages[0] = await this.#generation.storePage(this.#partition, needed)
    }
    this.segments = this.segments.filter(isNeeded)
    return true
  }

  /** Moves older segments into pages, filling the last page first. */
  async writePages(): Promise<void> {
    if (this.segments.length <= maxUnpagedSegments) return
    let unpaged = this.segments.splice(0, this.segments.length - 1)
    const lastPage = this.pages.at(-1)
    if (lastPage !== undefined && lastPage.segmentCount < maxSegmentsPerPage) {
      unpaged = [...(await this.#repository.readPage(lastPage)), ...unpaged]
      this.pages.pop()
    }
    while (unpaged.length > 0)
      this.pages.push(
        await this.#generation.storePage(this.#partition, unpaged.splice(0, maxSegmentsPerPage)),
      )
  }
}

function nullIfDamaged(error: unknown): null {
  if (error instanceof BackupError) return null
  throw error
}
