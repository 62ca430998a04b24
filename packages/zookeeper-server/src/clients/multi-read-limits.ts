import type { ServerSettings } from '../settings.ts'

/** The limits of one multiRead. They apply only if they are set. `reply.maxBytes` bounds a reply in any case. */
export interface MultiReadLimits {
  readonly maxOps: number
  /** The most bytes of data and child names in a reply. */
  readonly maxBytes: number
}

export function multiReadLimitsOf({ values }: ServerSettings): MultiReadLimits {
  const limit = (value: number | null) => (value !== null && value > 0 ? value : Number.POSITIVE_INFINITY)
  return { maxOps: limit(values['multiRead.maxOps']), maxBytes: limit(values['multiRead.maxResponseBytes']) }
}
