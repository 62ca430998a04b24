/** The records of one partition as clients have seen them. */
interface Seen {
  /** Offset → the value that a consumer read there. */
  readonly read: Map<number, string>
  /** Value → the offset that the brokers returned when they acknowledged it with acks=all. */
  readonly acknowledged: Map<string, number>
}

/**
 * Records everything that the brokers told clients, and checks it against the final contents of the
 * partitions.
 */
export class History {
  readonly #partitions = new Map<string, Seen>()
  /** Errors found while the clients were running, e.g. two different records at the same offset. */
  readonly surprises: string[] = []
  acknowledged = 0

  of(topic: string, partition: number): Seen {
    const name = `${topic}-${partition}`
    let seen = this.#partitions.get(name)
    if (seen === undefined) {
      seen = { read: new Map(), acknowledged: new Map() }
      this.#partitions.set(name, seen)
    }
    return seen
  }

  acknowledge(topic: string, partition: number, offset: number, values: readonly string[]): void {
    const { acknowledged } = this.of(topic, partition)
    for (const [at, value] of values.entries()) acknowledged.set(value, offset + at)
    this.acknowledged += values.length
  }

  /** Records that a consumer has read `value`. */
  read(topic: string, partition: number, offset: number, value: string): void {
    const { read } = this.of(topic, partition)
    const before = read.get(offset)
    if (before !== undefined && before !== value)
      this.surprises.push(`${topic}-${partition} has ${value} at ${offset}, where ${before} was read before`)
    read.set(offset, value)
  }

  /**
   * Checks the final contents of a partition from offset `start` on. Every record that was acknowledged or
   * read must be at its offset. Records of idempotent producers, whose names begin with `i`, must appear once
   * and in the order of sending.
   */
  check(topic: string, partition: number, start: number, records: ReadonlyMap<number, string>): string[] {
    const problems: string[] = []
    const { read, acknowledged } = this.of(topic, partition)
    const wrong = (what: string, value: string, offset: number) => {
      const found = records.get(offset)
      if (offset >= start && found !== value)
        problems.push(
          `${topic}-${partition} has ${found ?? 'nothing'} at ${offset}, where ${value} was ${what}`,
        )
    }
    for (const [value, offset] of acknowledged) wrong('acknowledged', value, offset)
    for (const [offset, value] of read) wrong('read', value, offset)
    const last = new Map<string, number>()
    for (const [offset, value] of records) {
      if (!value.startsWith('i')) continue
      const [producer, number] = value.split(':') as [string, string]
      if (Number(number) <= (last.get(producer) ?? -1))
        problems.push(`${topic}-${partition} has ${value} at ${offset}, behind number ${last.get(producer)}`)
      last.set(producer, Number(number))
    }
    return problems
  }
}
