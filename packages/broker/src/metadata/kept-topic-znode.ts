import { parseObject, ZnodeError } from './zookeeper-layout.ts'

/** Has a child for each kept topic, named by its id. The children of that hold the committed offsets, one group each. */
export const keptTopicsPath = '/admin/kept_topics'
export const keptTopicPath = (topicId: string): string => `${keptTopicsPath}/${topicId}`

/** A deleted topic, as it was just before. */
export interface KeptTopic {
  readonly version: 1
  readonly name: string
  readonly topicId: string
  readonly deletedMs: number
  readonly expiresMs: number
  readonly config: Record<string, string>
  readonly partitions: { replicas: readonly number[]; isr: readonly number[]; leaderEpoch: number }[]
}

export interface KeptOffsets {
  readonly version: 1
  readonly groupId: string
  readonly offsets: { partition: number; offset: number; metadata: string }[]
}

export function readKept<T extends KeptTopic | KeptOffsets>(path: string, data: Buffer | null): T {
  const json = parseObject(path, data)
  if (json.version !== 1) throw new ZnodeError(path, `has version ${json.version}, not 1`)
  return json as unknown as T
}
