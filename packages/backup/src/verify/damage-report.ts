import { BackupError, DamagedObjectError } from '../backup-error.ts'

const maxListedObjects = 100

/**
 * Collects the damaged objects of a backup. Reading a backup can take hours, so a single pass has to tell the
 * operator about all the damage, and how to restore the remaining data.
 */
export class DamageReport {
  readonly #findings: string[] = []
  readonly #topics = new Set<string>()
  #hasZnodes = false

  /** Records `error` if it reports a damaged object of the topic. Rethrows any other error. */
  addForTopic(topic: string, error: unknown): void {
    this.#add(error)
    this.#topics.add(topic)
  }

  /** Records `error` if it reports damage to the object that holds the znodes. Rethrows any other error. */
  addForZnodes(error: unknown): void {
    this.#add(error)
    this.#hasZnodes = true
  }

  #add(error: unknown): void {
    if (!(error instanceof DamagedObjectError)) throw error
    this.#findings.push(error.finding)
  }

  throwIfDamaged(): void {
    const count = this.#findings.length
    if (count === 0) return
    const lines = this.#findings.toSorted().slice(0, maxListedObjects)
    if (count > lines.length) lines.push(`… and ${count - lines.length} more`)
    if (count > 1) lines.unshift(`${count} objects of the backup are damaged:`)
    const options: string[] = []
    if (this.#hasZnodes) options.push('--skip-znodes')
    if (this.#topics.size > 0) options.push(`--skip-topic ${[...this.#topics].sort().join()}`)
    lines.push(
      `Fix: choose another backup with --backup-id, or restore the remaining data with ${options.join(' ')}. If the original cluster still has the data, delete each damaged object and back up again with --check-objects`,
    )
    throw new BackupError(lines.join('\n'))
  }
}
