// Reads the copy that an application keeps of its offsets. `rewound-offsets.ts` explains and writes it.
import { type Cluster, type PartitionOffset, readTopics } from '@vivarium/kafka-client'
import { processedTopicOf } from '../own-topics.ts'

/** The offset up to which a partition was processed. It is void if the topic has another id by now. */
export interface OffsetCopy extends PartitionOffset {
  readonly topicId: string
}

/** Returns the newest copy for each partition. The topic with the copies must exist. */
export async function readOffsetCopies(cluster: Cluster, applicationId: string): Promise<OffsetCopy[]> {
  const topic = processedTopicOf(applicationId)
  const copies = new Map<string, OffsetCopy>()
  for await (const records of readTopics(cluster, [{ topic }], { untilEnd: true }))
    for (const { key, value } of records) copies.set(`${key}`, JSON.parse(`${value}`))
  return [...copies.values()]
}
