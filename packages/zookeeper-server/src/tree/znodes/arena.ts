import { viewOf } from '@vivarium/bytes'
import { assert } from '@vivarium/platform'

/** Blocks begin at multiples of this size. */
export const unitBytes = 16
const pageBytes = 64 * 1024
const unitsPerPage = pageBytes / unitBytes
const pagesPerSegment = 16
const segmentBytes = pagesPerSegment * pageBytes
const unitsPerSegment = unitsPerPage * pagesPerSegment
const segmentShift = Math.log2(unitsPerSegment)
/** Larger blocks get their own buffer. */
const maxBlockBytes = 16 * 1024
/** Marks the address of a block with its own buffer. */
const ownMemory = 0x8000_0000
const none = -1

/** 64 KiB cut into blocks of one size. */
interface Page {
  readonly index: number
  blockBytes: number
  sizeClass: number
  blocksInUse: number
  /** One bit for each unit: whether a used block begins there. */
  readonly inUse: Int32Array
  /** Offset of the first block that has never been used. */
  fresh: number
  /** Offset of the first free block. Each free block has the offset of the next one. */
  freed: number
  previous: Page | null
  next: Page | null
}

/**
 * A slab allocator for many small pieces of data outside the JavaScript heap, where they cost the garbage
 * collector nothing. The address of a block is a number. All blocks in a page have the same size, and an
 * empty page can be reused for any size. Address 0 is never used.
 */
export class Arena {
  readonly #segments: Buffer[] = []
  readonly #segmentViews: DataView[] = []
  readonly #pages: Page[] = []
  /** The first page with free blocks, by size class. */
  readonly #withRoom: (Page | null)[] = []
  readonly #empty: Page[] = []
  readonly #large: (Buffer | null)[] = []
  readonly #largeViews: (DataView | null)[] = []
  readonly #freedLarge: number[] = []

  constructor() {
    this.#nextPage()
  }

  /** Returns the address of a block of at least `length` bytes, whose contents are undefined. */
  allocate(length: number): number {
    assert(length >= 0, 'a length is not negative')
    if (length > maxBlockBytes) return this.#allocateLarge(length)
    const sizeClass = sizeClassOf(length)
    const page = this.#withRoom[sizeClass] ?? this.#newPage(sizeClass)
    let offset = page.freed
    if (offset === none) {
      offset = page.fresh
      page.fresh += page.blockBytes
    } else {
      page.freed = this.#segmentOf(page).readInt32LE(startOf(page) + offset)
    }
    assert(offset + page.blockBytes <= pageBytes, 'a block lies within its page')
    assert(!isInUse(page, offset), 'a block is allocated only once')
    toggleInUse(page, offset)
    page.blocksInUse++
    if (!hasRoom(page)) this.#unlink(page)
    return page.index * unitsPerPage + offset / unitBytes
  }

  free(address: number): void {
    if (address >= ownMemory) {
      const index = address - ownMemory
      assert(this.#large[index] != null, 'a large block that is freed is in use')
      this.#large[index] = null
      this.#largeViews[index] = null
      this.#freedLarge.push(index)
      return
    }
    const page = this.#pages[Math.floor(address / unitsPerPage)]!
    const offset = (address % unitsPerPage) * unitBytes
    assert(isInUse(page, offset), 'a block that is freed is in use')
    toggleInUse(page, offset)
    const wasFull = !hasRoom(page)
    this.#segmentOf(page).writeInt32LE(page.freed, startOf(page) + offset)
    page.freed = offset
    page.blocksInUse--
    if (wasFull) this.#link(page)
    if (page.blocksInUse > 0) return
    this.#unlink(page)
    this.#empty.push(page)
  }

  /** Returns the size of the block. */
  capacityOf(address: number): number {
    if (address >= ownMemory) return this.#large[address - ownMemory]!.length
    return this.#pages[Math.floor(address / unitsPerPage)]!.blockBytes
  }

  /** Returns the buffer that holds the block, which begins at `offsetOf(address)`. */
  memoryOf(address: number): Buffer {
    if (address >= ownMemory) return this.#large[address - ownMemory]!
    return this.#segments[address >>> segmentShift]!
  }

  /** A view of the same memory. */
  viewOf(address: number): DataView {
    if (address >= ownMemory) return this.#largeViews[address - ownMemory]!
    return this.#segmentViews[address >>> segmentShift]!
  }

  offsetOf(address: number): number {
    return address >= ownMemory ? 0 : (address & (unitsPerSegment - 1)) * unitBytes
  }

  clear(): void {
    this.#segments.length = 0
    this.#segmentViews.length = 0
    this.#pages.length = 0
    this.#withRoom.length = 0
    this.#empty.length = 0
    this.#large.length = 0
    this.#largeViews.length = 0
    this.#freedLarge.length = 0
    this.#nextPage()
  }

  #allocateLarge(length: number): number {
    const index = this.#freedLarge.pop() ?? this.#large.length
    const bytes = Buffer.allocUnsafeSlow(length)
    this.#large[index] = bytes
    this.#largeViews[index] = viewOf(bytes)
    return ownMemory + index
  }

  #newPage(sizeClass: number): Page {
    const page = this.#empty.pop() ?? this.#nextPage()
    page.sizeClass = sizeClass
    page.blockBytes = blockBytesOf(sizeClass)
    page.fresh = 0
    page.freed = none
    this.#link(page)
    return page
  }

  #nextPage(): Page {
    const index = this.#pages.length
    if (index === this.#segments.length * pagesPerSegment) {
      const bytes = Buffer.allocUnsafeSlow(segmentBytes)
      this.#segments.push(bytes)
      this.#segmentViews.push(viewOf(bytes))
    }
    const page: Page = {
      index,
      blockBytes: 0,
      sizeClass: 0,
      blocksInUse: 0,
      inUse: new Int32Array(unitsPerPage / 32),
      fresh: 0,
      freed: none,
      previous: null,
      next: null,
    }
    this.#pages.push(page)
    return page
  }

  #segmentOf(page: Page): Buffer {
    return this.#segments[Math.floor(page.index / pagesPerSegment)]!
  }

  #link(page: Page): void {
    const first = this.#withRoom[page.sizeClass] ?? null
    page.previous = null
    page.next = first
    if (first !== null) first.previous = page
    this.#withRoom[page.sizeClass] = page
  }

  #unlink(page: Page): void {
    if (page.previous === null) this.#withRoom[page.sizeClass] = page.next
    else page.previous.next = page.next
    if (page.next !== null) page.next.previous = page.previous
  }
}

function hasRoom(page: Page): boolean {
  return page.freed !== none || page.fresh + page.blockBytes <= pageBytes
}

function isInUse(page: Page, offset: number): boolean {
  const unit = offset / unitBytes
  return (page.inUse[unit >>> 5]! & (1 << (unit & 31))) !== 0
}

function toggleInUse(page: Page, offset: number): void {
  const unit = offset / unitBytes
  page.inUse[unit >>> 5]! ^= 1 << (unit & 31)
}

function startOf(page: Page): number {
  return (page.index % pagesPerSegment) * pageBytes
}

/** A size class for every 16 bytes up to 512, then four for each doubling. */
const fineClasses = 32
const coarseShift = 9

function sizeClassOf(length: number): number {
  if (length <= fineClasses * unitBytes) return Math.max(0, Math.ceil(length / unitBytes) - 1)
  const doubling = 31 - Math.clz32(length - 1)
  return fineClasses + (doubling - coarseShift) * 4 + ((length - 1) >> (doubling - 2)) - 4
}

function blockBytesOf(sizeClass: number): number {
  if (sizeClass < fineClasses) return (sizeClass + 1) * unitBytes
  const doubling = coarseShift + ((sizeClass - fineClasses) >> 2)
  return (1 << doubling) + (((sizeClass - fineClasses) & 3) + 1) * (1 << (doubling - 2))
}
