import { severityRanks } from '@vivarium/monitor/internal/client'
import { UsageError } from '../tool/options.ts'

/** Reads words such as `ConsumerLag group=billing`. A word without a key is the name of an alert. */
export function pairsOf(words: readonly string[]): [key: string, value: string][] {
  return words.map(word => {
    const [, key, value] = /^([A-Za-z]\w*)=(.+)$/s.exec(word.includes('=') ? word : `name=${word}`) ?? []
    if (key === undefined || value === undefined)
      throw new UsageError(
        `"${word}" is neither the name of an alert, nor a label with its value, such as team=payments`,
      )
    if (key === 'severity' && !Object.hasOwn(severityRanks, value))
      throw new UsageError(`The severities are info, warning and critical, not ${value}`)
    return [key === 'alertname' ? 'name' : key, value]
  })
}
