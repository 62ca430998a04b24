/**
 * Fits the settings of internal topics to the policies of managed clusters.
 *
 * No request tells a client what a policy allows. So the application tries its own settings first, and after each
 * refusal those that the next line of this table permits.
 *
 * | cluster         | segment.bytes   | max.message.bytes |
 * |-----------------|-----------------|-------------------|
 * | Confluent Cloud | 50 MiB or more  | up to 8 MiB       |
 * | Amazon MSK      | cannot be set   | up to 8 MiB       |
 * | any other       | the default     | the default       |
 */
import { isDeepStrictEqual } from 'node:util'
import { type Admin, errorCodes, type NewTopic, ServerError } from '@vivarium/kafka-client'

type Configs = Readonly<Record<string, string>>

export const sizeSetting = 'max.message.bytes'
export const segmentSetting = 'segment.bytes'
const minManagedSegmentBytes = 50 * 1024 * 1024
export const maxManagedRecordBytes = 8 * 1024 * 1024

export function isPolicyRefusal(error: unknown): error is ServerError {
  const refusals: number[] = [errorCodes.POLICY_VIOLATION, errorCodes.INVALID_CONFIG]
  return error instanceof ServerError && refusals.includes(error.code)
}

/** Returns the wanted settings, followed by those for each line of the table. */
function choicesFor(wanted: Configs = {}): Configs[] {
  const { [sizeSetting]: size, [segmentSetting]: segment, ...others } = wanted
  const withSize = {
    ...others,
    ...(size && { [sizeSetting]: `${Math.min(Number(size), maxManagedRecordBytes)}` }),
  }
  const withSegment = {
    ...withSize,
    ...(segment && { [segmentSetting]: `${Math.max(Number(segment), minManagedSegmentBytes)}` }),
  }
  return [wanted, withSegment, withSize, others]
}

/** Calls `act` with one choice after the other, until the cluster's policy accepts one. */
async function withinPolicy<T>(choices: readonly T[], act: (choice: T) => Promise<unknown>): Promise<void> {
  const distinct = choices.filter((choice, i) => !isDeepStrictEqual(choice, choices[i - 1]))
  for (const choice of distinct)
    try {
      return void (await act(choice))
    } catch (error) {
      if (!isPolicyRefusal(error) || choice === distinct.at(-1)) throw error
    }
}

/** Creates topics with the best settings that the cluster allows. */
export function createWithinPolicy(admin: Admin, topics: readonly NewTopic[]): Promise<void> {
  const choices = choicesFor().map((_, i) =>
    topics.map(topic => ({ ...topic, configs: choicesFor(topic.configs)[i]! })),
  )
  return withinPolicy(choices, choice => admin.createTopics(choice))
}

/** Raises the size limit of a topic as far towards `sizes` as the cluster allows. Throws if it allows no raise. */
export function raiseWithinPolicy(admin: Admin, name: string, sizes: Configs, limit: number): Promise<void> {
  const choices = choicesFor(sizes).filter(choice => Number(choice[sizeSetting]) > limit)
  return withinPolicy(choices, choice => admin.alterConfigs({ type: 'topic', name }, choice))
}
