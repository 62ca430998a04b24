import { unknownOptions } from '@vivarium/kafka-client/internal'

/** Emits a process warning for each option of `subject` whose name is not in `known`. */
export function warnOfUnknownOptions(subject: string, options: object, known: object): void {
  for (const { message } of unknownOptions(subject, options, known)) process.emitWarning(message)
}
