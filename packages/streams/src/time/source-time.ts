/** A record whose timestamp lies far ahead of the records around it. */
export interface Jump {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
}

/** Smaller steps are ordinary disorder. */
const minJumpMs = 1_000
/** A guarded jump counts once this many records in a row have stayed ahead. */
const confirmingRecords = 100

/** Judges the timestamps of one source partition. */
export class SourceTime {
  /** The highest timestamp that is not from the future. */
  ordinaryMs = -1
  /** The highest timestamp from the future, unless an ordinary record has followed it. */
  futureMs = -1
  /** The wall-clock time at which that record was read. */
  futureReadAtMs = -1
  /** The latest record that has jumped ahead, and that later records have contradicted. */
  jump: Jump | null = null
  #candidate: { record: Jump; sizeMs: number } | null = null
  #unconfirmed = { count: 0, lowestMs: 0, lastMs: 0 }

  takeFuture(record: Jump, nowMs: number): void {
    if (record.timestampMs <= this.futureMs) return
    this.futureMs = record.timestampMs
    this.futureReadAtMs = nowMs
    if (this.ordinaryMs >= 0) this.jump = copyOf(record)
  }

  takeOrdinary(record: Jump): void {
    const { timestampMs } = record
    const stepMs = timestampMs - this.ordinaryMs
    const candidate = this.#candidate
    this.futureMs = -1
    this.#unconfirmed.count = 0
    if (candidate !== null) {
      const behindMs = candidate.record.timestampMs - timestampMs
      if (behindMs > candidate.sizeMs / 2 && behindMs < 2 * candidate.sizeMs) this.jump = candidate.record
      // A record that is much further behind shows that the partition is out of order, with or without this step.
      else if (-behindMs > candidate.sizeMs || behindMs >= 2 * candidate.sizeMs) this.#candidate = null
    }
    if (stepMs <= 0) return
    if (this.ordinaryMs >= 0 && stepMs >= Math.max(minJumpMs, (this.#candidate?.sizeMs ?? 0) / 2))
      this.#candidate = { record: copyOf(record), sizeMs: stepMs }
    this.ordinaryMs = timestampMs
  }

  /** Takes a replayed record that is further ahead of its partition than `maxTimestampAhead` allows. */
  takeUnconfirmed(timestampMs: number): void {
    const run = this.#unconfirmed
    run.lowestMs = run.count++ === 0 ? timestampMs : Math.min(run.lowestMs, timestampMs)
    run.lastMs = timestampMs
    if (run.count >= confirmingRecords) this.#confirm(run.lowestMs)
  }

  /** Call it when the partition has no more records that could contradict a jump. */
  caughtUp(): void {
    if (this.#unconfirmed.count > 0) this.#confirm(this.#unconfirmed.lastMs)
  }

  #confirm(timeMs: number): void {
    this.ordinaryMs = Math.max(this.ordinaryMs, timeMs)
    this.#unconfirmed.count = 0
  }
}

function copyOf({ topic, partition, offset, timestampMs }: Jump): Jump {
  return { topic, partition, offset, timestampMs }
}
