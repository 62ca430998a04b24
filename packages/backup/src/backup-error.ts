import { KafkaError } from '@vivarium/kafka-client'

/** A backup or a restore cannot continue, and a retry would not help. The message tells the operator what to do. */
export class BackupError extends KafkaError {
  override name = 'BackupError'
}
