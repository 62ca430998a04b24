import { z } from 'zod'

export const newSilence = z.strictObject({
  /** An alert's fingerprint, a rule's name, or `maintenance` and the name of a server or broker. */
  key: z.string().min(1).max(100),
  minutes: z
    .number()
    .int()
    .min(1)
    .max(60 * 24 * 30),
  note: z.string().max(500).default(''),
})

/** `withAlike=true` also acknowledges the other firing alerts of the same rule. */
export const acknowledgement = z.object({ withAlike: z.enum(['true', 'false']).optional() })
