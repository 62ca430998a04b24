import { skipReasons } from '../../api/dead-letters.ts'
import type { SkipReason, TransferView } from '../../api/records.ts'
import { counted } from '../format.ts'

const verbs = {
  export: { running: 'Exporting', done: 'Exported', noun: 'Export' },
  import: { running: 'Importing', done: 'Imported', noun: 'Import' },
  replay: { running: 'Copying', done: 'Copied', noun: 'Copying' },
} as const

/** Describes the progress or the result of a transfer. */
export function summaryOf({ kind, state, written, targets, skipped, notices, error }: TransferView): string {
  const { running, done, noun } = verbs[kind]
  const records = `${counted(written, 'record')}${targets.length === 0 ? '' : ` to ${targets.join(', ')}`}`
  const incomplete = kind === 'export' ? ' The file is incomplete.' : ''
  const outcome = {
    running: `${running}: ${records} so far.`,
    done: `${done} ${records}.`,
    cancelled: `${noun} cancelled after ${records}.${incomplete}`,
    // The brokers may have stored a part of the batch that failed.
    failed: `${noun} failed after at least ${records}: ${error?.replace(/\.$/, '')}.${incomplete}`,
  }[state]
  return [outcome, ...skippedIn(skipped), ...notices].join(' ')
}

export function skippedIn(skipped: TransferView['skipped']): string[] {
  return Object.entries(skipped).map(
    ([reason, count]) => `Left out: ${counted(count ?? 0, 'record')} ${skipReasons[reason as SkipReason]}.`,
  )
}
