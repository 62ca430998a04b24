import type { Cluster, PartitionOffset, TopicPartition } from '@vivarium/kafka-client'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { splitLines } from '@vivarium/platform'
import { pushTo } from '@vivarium/platform/internal/base'
import { UsageError } from '../tool/options.ts'
import { parseTime } from '../tool/quantities.ts'
import { earliest, latest, offsetsAt } from './offsets.ts'

/** The new offsets of a group. */
export type ResetTarget =
  | { to: 'earliest' | 'latest' | 'current' }
  | { to: 'offset'; offset: number }
  | { to: 'shift'; by: number }
  | { to: 'time'; timestampMs: number }
  | { to: 'given'; offsets: readonly PartitionOffset[] }

/**
 * Computes the new offset of each partition. An offset outside the log is replaced by the log's start or end
 * offset, with a warning. If a partition has no committed offset, a reset to `current` uses the log end
 * offset, and a reset by `shift` is an error.
 */
export async function resetOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  committed: readonly PartitionOffset[],
  target: ResetTarget,
  warn: (message: string) => void,
): Promise<PartitionOffset[]> {
  const first = await offsetsAt(cluster, partitions, earliest)
  const last = await offsetsAt(cluster, partitions, latest)
  const committedAt = new Map(committed.map(entry => [partitionName(entry), entry.offset]))
  const given = target.to === 'given' ? new Map(target.offsets.map(e => [partitionName(e), e.offset])) : null
  const inTime = target.to === 'time' ? await offsetsAt(cluster, partitions, target.timestampMs) : null
  const newOffset = (name: string): number => {
    const [start, end, current] = [first.get(name)!, last.get(name)!, committedAt.get(name)]
    const bounded = (wanted: number) => {
      const nearest = Math.min(Math.max(wanted, start), end)
      const problem = wanted > end ? 'higher than latest' : 'lower than earliest'
      if (nearest !== wanted)
        warn(
          `New offset (${wanted}) is ${problem} offset for topic partition ${name}. Value will be set to ${nearest}`,
        )
      return nearest
    }
    switch (target.to) {
      case 'earliest':
        return start
      case 'latest':
        return end
      case 'current':
        return current ?? end
      case 'offset':
        return bounded(target.offset)
      case 'given':
        return bounded(given!.get(name)!)
      case 'time':
        if (inTime!.get(name)! >= 0) return inTime!.get(name)!
        warn(`No offset was found for topic partition ${name} at that time. Value will be set to ${end}`)
        return end
      case 'shift':
        if (current === undefined)
          throw new UsageError(
            `Cannot shift offset for partition ${name} since there is no current committed offset`,
          )
        return bounded(current + target.by)
    }
  }
  return partitions.map(partition => ({ ...partition, offset: newOffset(partitionName(partition)) }))
}

/** Parses `YYYY-MM-DDTHH:mm:SS.sss`, which is in UTC unless it names a time zone. Throws a UsageError. */
export function parseDateTime(text: string): number {
  const form = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3})(?:Z|([+-]\d\d)(?::?(\d\d))?)?$/
  const [, clock, hours = '+00', minutes = '00'] = form.exec(text) ?? []
  const time = clock === undefined ? null : parseTime(`${clock}${hours}:${minutes}`, 0)
  if (time === null) throw new UsageError(`${text} is not of the form YYYY-MM-DDTHH:mm:SS.sss`)
  return time
}

/** Converts a duration such as `P1DT2H30M` to milliseconds. Throws a UsageError. */
export function parseDuration(text: string): number {
  const parts = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i.exec(text)
  if (parts === null || /[PT]$/i.test(text)) throw new UsageError(`${text} is not of the form PnDTnHnMnS`)
  const [, days, hours, minutes, seconds] = parts.map(part => Number(part ?? 0))
  return ((days! * 24 + hours!) * 60 + minutes!) * 60_000 + seconds! * 1000
}

/**
 * Parses lines of `topic,partition,offset`, or of `group,topic,partition,offset` for several groups. Also
 * accepts the variants that spreadsheets write: semicolons or tabs as separators, empty cells at the end of a
 * line, and a first line such as `sep=;`.
 */
export function parseCsv(text: string, groups: readonly string[]): Map<string, PartitionOffset[]> {
  const result = new Map<string, PartitionOffset[]>()
  for (const [index, line] of splitLines(text).entries()) {
    if (/^[\s,;]*$/.test(line) || (index === 0 && /^sep=.$/.test(line))) continue
    const cells = line
      .replace(/[\s,;]+$/, '')
      .split(/[,;\t]/)
      .map(cell => cell.trim().replace(/^"(.*)"$/, '$1'))
    const [group, topic, partition, offset] = cells.length === 3 ? [groups[0], ...cells] : cells
    const isWhole = cells.length === 3 || (cells.length === 4 && group !== '')
    if (!isWhole || topic === '' || !/^\d{1,9}$/.test(partition!) || !/^\d{1,15}$/.test(offset!))
      throw new UsageError(`line ${index + 1} of the CSV is not of the form topic,partition,offset: ${line}`)
    if (cells.length === 3 && groups.length !== 1)
      throw new UsageError('the CSV names no groups, but several were given')
    pushTo(result, group!, { topic: topic!, partition: Number(partition), offset: Number(offset) })
  }
  return result
}
