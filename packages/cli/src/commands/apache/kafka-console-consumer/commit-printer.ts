import { MalformedBytesError } from '@vivarium/bytes'
import { decodeStored, offsetCommitKey, offsetCommitValue } from '@vivarium/kafka-protocol'
import { ToolError } from '../../../tool/tool.ts'
import type { Printer } from './record-printer.ts'

/** Formats the commits in `__consumer_offsets` as Apache's OffsetsMessageFormatter does, and skips the groups' records. */
export const commitPrinter: Printer = {
  print({ topic, partition, offset, key, value }, output) {
    try {
      if (key !== null && isCommit(key)) output.utf8(`${keyText(key)}::${valueText(value)}\n`)
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error
      throw new ToolError(`offset ${offset} of ${topic}-${partition} is not a commit: ${error.message}`)
    }
  },
}

function isCommit(key: Buffer): boolean {
  return key.length >= 2 && key.readUInt16BE(0) <= offsetCommitKey.versions[1]
}

function keyText(key: Buffer): string {
  const { group, topic, partition } = decodeStored(offsetCommitKey, key).value
  return `[${group},${topic},${partition}]`
}

function valueText(value: Buffer | null): string {
  if (value === null) return 'NULL'
  const commit = decodeStored(offsetCommitValue, value).value
  const fields = [
    `offset=${commit.offset}`,
    `leaderEpoch=${commit.leaderEpoch < 0 ? 'Optional.empty' : `Optional[${commit.leaderEpoch}]`}`,
    `metadata=${commit.metadata}`,
    `commitTimestamp=${commit.commitTimestamp}`,
    `expireTimestamp=${commit.expireTimestamp < 0 ? 'None' : `Some(${commit.expireTimestamp})`}`,
  ]
  return `OffsetAndMetadata(${fields.join(', ')})`
}
