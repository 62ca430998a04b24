import { KafkaError } from '@vivarium/kafka-client'

/**
 * A backup or a restore cannot continue, and a retry would not help. The message tells the operator what to
 * do.
 */
export class BackupError extends KafkaError {
  override name = 'BackupError'
}

/** An object of a repository is missing, or does not hold what the backup wrote. */
export class DamagedObjectError extends BackupError {
  /** The name of the object and its defect, without advice. */
  readonly finding: string

  constructor(finding: string, fix: string) {
    super(`${finding}. Fix: ${fix}`)
    this.finding = finding
  }
}
