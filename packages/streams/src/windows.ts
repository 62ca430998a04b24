import { type Duration, toMs } from './duration.ts'

export interface WindowOptions {
  /** Grace period in which out-of-order records are still accepted: 0 by default. */
  grace?: Duration
  /** `update`: a result for every record; `close`: one per window, when it closes. */
  emit?: 'update' | 'close'
  /**
   * With `emit: 'close'`: windows also close when a partition has been quiet for this long. Off by default, because it makes
   * the treatment of late records depend on the clock.
   */
  idle?: Duration
  /** Retention: how long windows can be queried after their end; at least as long as they are open. */
  keep?: Duration
}

/** Assigns records to windows. */
export interface WindowSpec {
  readonly type: 'tumbling' | 'hopping' | 'sliding' | 'session'
  /** Length; for sessions, the gap that ends one. */
  readonly sizeMs: number
  /** Distance between the starts of two windows. */
  readonly advanceMs: number
  readonly graceMs: number
  readonly emit: 'update' | 'close'
  readonly idleMs: number | null
  readonly retentionMs: number
}

/** Windows that grow and merge with the records of a key. */
export type SessionSpec = WindowSpec & { readonly type: 'session' }

/** Windows whose bounds do not depend on other records. */
export type FixedWindowSpec = WindowSpec & { readonly type: 'tumbling' | 'hopping' | 'sliding' }

/** Tumbling windows: fixed-size and non-overlapping, so each record is in exactly one. */
export function tumbling(size: Duration, options: WindowOptions = {}): FixedWindowSpec {
  return spec('tumbling', toMs(size), toMs(size), options)
}

/** Hopping windows of `size` that start every `advance`; a record can be in several. */
export function hopping(size: Duration, advance: Duration, options: WindowOptions = {}): FixedWindowSpec {
  const [sizeMs, advanceMs] = [toMs(size), toMs(advance)]
  if (advanceMs <= 0 || advanceMs > sizeMs)
    throw new RangeError(
      `windows of ${size} cannot advance by ${advance}: some records would be in no window`,
    )
  return spec('hopping', sizeMs, advanceMs, options)
}

/** Sliding windows: one for each set of records that are at most `difference` apart (KIP-450). Both ends are inclusive. */
export function sliding(difference: Duration, options: WindowOptions = {}): FixedWindowSpec {
  return spec('sliding', toMs(difference), 1, options)
}

/** Session windows: one for each run of a key's records that are at most `gap` apart. Both ends are inclusive. */
export function session(gap: Duration, options: WindowOptions = {}): SessionSpec {
  return spec('session', toMs(gap), 1, options)
}

function spec<T extends WindowSpec['type']>(
  type: T,
  sizeMs: number,
  advanceMs: number,
  { grace = 0, emit = 'update', idle, keep = 0 }: WindowOptions,
): WindowSpec & { readonly type: T } {
  const graceMs = toMs(grace)
  if (sizeMs <= 0 && type !== 'sliding') throw new RangeError('the size of a window must be greater than 0')
  if (idle !== undefined && emit !== 'close') throw new RangeError("idle needs emit: 'close'")
  return {
    type,
    sizeMs,
    advanceMs,
    graceMs,
    emit,
    idleMs: idle === undefined ? null : toMs(idle),
    retentionMs: Math.max(toMs(keep), sizeMs + graceMs),
  }
}
