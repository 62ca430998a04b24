const firstCapacity = 8
/** A larger queue releases its memory when it becomes empty. */
const keptCapacity = 4096

/**
 * A queue that is implemented as a ring buffer. All operations take constant time regardless of the queue's
 * length, unlike `shift` on a long array.
 */
export class Fifo<T> implements Iterable<T> {
  /** The capacity is a power of two. */
  #slots: (T | undefined)[] = []
  #head = 0
  #length = 0

  get length(): number {
    return this.#length
  }

  push(value: T): void {
    if (this.#length === this.#slots.length) this.#grow()
    this.#slots[this.#slotOf(this.#length)] = value
    this.#length++
  }

  /** Returns the oldest value without removing it. */
  peek(): T | undefined {
    return this.#slots[this.#head]
  }

  /** Removes and returns the oldest value. */
  shift(): T | undefined {
    if (this.#length === 0) return undefined
    const value = this.#slots[this.#head]
    this.#slots[this.#head] = undefined
    this.#head = this.#slotOf(1)
    this.#length--
    if (this.#length === 0 && this.#slots.length > keptCapacity) this.clear()
    return value
  }

  /** Removes and returns the newest value. */
  pop(): T | undefined {
    if (this.#length === 0) return undefined
    this.#length--
    const slot = this.#slotOf(this.#length)
    const value = this.#slots[slot]
    this.#slots[slot] = undefined
    return value
  }

  clear(): void {
    this.#slots = []
    this.#head = 0
    this.#length = 0
  }

  /** Removes and returns all values. */
  takeAll(): T[] {
    const all = [...this]
    this.clear()
    return all
  }

  /** Iterates from the oldest to the newest value. Do not change the queue during the iteration. */
  *[Symbol.iterator](): Generator<T> {
    for (let i = 0; i < this.#length; i++) yield this.#slots[this.#slotOf(i)]!
  }

  /** The slot of the value at this position, counted from the oldest. */
  #slotOf(index: number): number {
    return (this.#head + index) & (this.#slots.length - 1)
  }

  #grow(): void {
    const grown: (T | undefined)[] = new Array(Math.max(firstCapacity, this.#slots.length * 2)).fill(
      undefined,
    )
    for (let i = 0; i < this.#length; i++) grown[i] = this.#slots[this.#slotOf(i)]
    this.#slots = grown
    this.#head = 0
  }
}
