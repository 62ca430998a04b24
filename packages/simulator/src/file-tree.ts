import type { Chance } from './chance.ts'

/** Size of a sector. After a power loss, each sector is either written or not. */
export const sectorBytes = 512

export interface Write {
  position: number
  bytes: Buffer
}

/** A file, with its current content and the content that survives a power loss. */
export class File {
  content: Buffer = Buffer.alloc(0)
  durable: Buffer = Buffer.alloc(0)
  /** The disk space that is allocated to the file in addition to its content. */
  allocatedBytes = 0
  /** When a process last wrote to the open file, by its machine's clock. */
  modifiedMs = 0
  /** Dirty writes, which are not durable yet, oldest first. */
  #dirty: Write[] = []

  static holding(content: string | Uint8Array): File {
    const file = new File()
    file.content = copyOf(Buffer.from(content))
    file.durable = copyOf(file.content)
    return file
  }

  /** Writes that the drive may not have yet. */
  get dirty(): readonly Write[] {
    return this.#dirty
  }

  put(buffers: readonly Uint8Array[], position: number): Write {
    const write = { position, bytes: Buffer.concat(buffers) }
    this.content = written(this.content, position, write.bytes)
    this.#dirty.push(write)
    return write
  }

  /** Makes these writes durable, and with them earlier ones to the same range. */
  settle(writes: readonly Write[]): void {
    const meant = new Set(writes)
    const isWhole = this.#dirty.every(write => meant.has(write))
    const settled = isWhole
      ? this.#dirty
      : this.#dirty.filter(
          (write, i) =>
            meant.has(write) ||
            this.#dirty.slice(i + 1).some(later => meant.has(later) && overlap(write, later)),
        )
    for (const { position, bytes } of settled) this.durable = written(this.durable, position, bytes)
    this.#forget(settled)
  }

  /**
   * Handles a failed sync. As in Linux, these writes stay visible in the page cache, but are never retried.
   * Each write may or may not have reached the drive, even if a later sync succeeds.
   */
  giveUp(writes: readonly Write[], chance: Chance): void {
    for (const { position, bytes } of writes)
      if (chance.happens(0.5)) this.durable = written(this.durable, position, bytes)
    this.#forget(writes)
  }

  #forget(writes: readonly Write[]): void {
    const gone = new Set(writes)
    this.#dirty = this.#dirty.filter(write => !gone.has(write))
  }

  /** Truncates the file. For simplicity this is durable immediately, although a real disk needs a sync. */
  truncate(sizeBytes: number): void {
    this.content = resized(this.content, sizeBytes)
    this.durable = resized(this.durable, Math.min(sizeBytes, this.durable.length))
    this.#dirty = this.#dirty.filter(({ position }) => position < sizeBytes)
    for (const write of this.#dirty) write.bytes = write.bytes.subarray(0, sizeBytes - write.position)
  }

  /**
   * Simulates a power loss. Each write that was not yet durable reaches the drive completely, partly, or not
   * at all.
   */
  tear(chance: Chance): void {
    for (const { position, bytes } of this.#dirty) {
      const fate = chance.below(3)
      if (fate === 0) continue
      const sectors = Math.ceil(bytes.length / sectorBytes)
      const length = fate === 1 ? bytes.length : chance.below(sectors + 1) * sectorBytes
      this.durable = written(this.durable, position, bytes.subarray(0, length))
    }
    this.#dirty = []
    this.content = copyOf(this.durable)
  }
}

export type Node = File | Folder

/** Directory entries that change atomically. null removes an entry. */
export type NameChange = ReadonlyMap<string, Node | null>

/** A folder, with its current entries and those that survive a power loss. */
export class Folder {
  readonly names = new Map<string, Node>()
  readonly #durable = new Map<string, Node>()
  /** Changes that are not durable yet, oldest first. */
  #pending: NameChange[] = []

  change(names: NameChange): void {
    apply(this.names, names)
    this.#pending.push(names)
  }

  /** Makes all entries durable. */
  settle(): void {
    for (const names of this.#pending) apply(this.#durable, names)
    this.#pending = []
  }

  /** Makes the entry of `folder` durable, and all earlier changes too, since file systems keep a journal. */
  settleNameOf(folder: Folder): void {
    const last = this.#pending.findLastIndex(names => [...names.values()].includes(folder))
    for (const names of this.#pending.splice(0, last + 1)) apply(this.#durable, names)
  }

  /** The machine loses power. A random number of the oldest pending changes survives. */
  losePower(chance: Chance): void {
    if (this.#pending.length > 0) {
      const kept = chance.below(this.#pending.length + 1)
      for (const names of this.#pending.slice(0, kept)) apply(this.#durable, names)
      this.#pending = []
    }
    this.names.clear()
    for (const [name, node] of this.#durable) {
      this.names.set(name, node)
      if (node instanceof Folder) node.losePower(chance)
      else node.tear(chance)
    }
  }

  /** Returns all files below this folder, with their relative paths. */
  *files(prefix = ''): Generator<[string, File], void, undefined> {
    for (const [name, node] of this.names) {
      if (node instanceof Folder) yield* node.files(`${prefix}/${name}`)
      else yield [`${prefix}/${name}`, node]
    }
  }
}

function apply(names: Map<string, Node>, changes: NameChange): void {
  for (const [name, node] of changes) {
    if (node === null) names.delete(name)
    else names.set(name, node)
  }
}

function overlap(a: Write, b: Write): boolean {
  return a.position < b.position + b.bytes.length && b.position < a.position + a.bytes.length
}

/** Writes bytes into `content`, which grows if necessary. */
function written(content: Buffer, position: number, bytes: Buffer): Buffer {
  const end = position + bytes.length
  const result = end <= content.length ? content : grown(content, end)
  bytes.copy(result, position)
  return result
}

/** Returns a longer buffer with spare room, because logs grow write by write. The new bytes are zero. */
function grown(content: Buffer, length: number): Buffer {
  const buffer = content.buffer as ArrayBuffer
  if (length <= buffer.byteLength) return Buffer.from(buffer, 0, length)
  const result = Buffer.from(new ArrayBuffer(2 * length), 0, length)
  content.copy(result)
  return result
}

/** Copies a buffer into separate memory. */
function copyOf(content: Buffer): Buffer {
  return resized(content, content.length)
}

function resized(content: Buffer, length: number): Buffer {
  const result = Buffer.from(new ArrayBuffer(length))
  content.copy(result)
  return result
}
