import { useState } from 'preact/hooks'
import { Refused } from '../client.ts'

/** The status with which the server says that a change would cost records, and must be confirmed. */
const unconfirmed = 428

/**
 * Lets a dialog save a setting that would cost records only at the second attempt, after the first one has shown the
 * server's warning. `input` identifies what the user has entered, so that another value needs another confirmation.
 */
export function useLossWarning(input: string) {
  const [warnedOf, setWarnedOf] = useState<string | null>(null)
  const isConfirmed = warnedOf === input
  return {
    /** Properties of the dialog. */
    dialog: { action: isConfirmed ? 'Save anyway' : 'Save', isDangerous: isConfirmed },
    async save(send: (isConfirmed: boolean) => Promise<unknown>): Promise<void> {
      try {
        await send(isConfirmed)
      } catch (error) {
        if (error instanceof Refused && error.status === unconfirmed) setWarnedOf(input)
        throw error
      }
    },
  }
}
