import { type Backup, holdsPositions } from '@vivarium/backup/internal'
import type { Commit } from './record-model.ts'
import type { Scene } from './scene.ts'
import { TopicModel } from './topic-model.ts'

/** The contents that a successful backup must restore. */
export interface BackupModel {
  readonly id: string
  readonly topics: readonly TopicModel[]
}

/**
 * Notes the state of the model when a backup starts. The cut lies somewhere between the start and the end of
 * the backup, so the returned function combines both states once the backup has succeeded.
 */
export function beginBackupModel(scene: Scene): (backup: Backup) => BackupModel {
  const startedMs = scene.world.nowMs
  const attemptsOn = ({ deletions, undeletions }: TopicModel) => deletions.length + undeletions.length
  const before = new Map(
    scene.topics.values().map(topic => [
      topic,
      {
        isRequired: topic.mustExist && topic.hasRecords && !topic.isBeingRestored,
        isForbidden: topic.mustNotExist,
        attempts: attemptsOn(topic),
        committedOffset: topic.group.acknowledged,
      },
    ]),
  )

  return ({ id, topics: savedTopics }) => {
    for (const [topic, { isRequired, isForbidden, attempts }] of before) {
      if (attemptsOn(topic) > attempts) continue
      const isSaved = savedTopics.some(({ topicId }) => topicId === topic.topicId)
      if (isRequired && !isSaved) scene.report(`backup ${id} lacks ${topic}`)
      if (isForbidden && isSaved) scene.report(`backup ${id} has the deleted topic ${topic}`)
    }
    const commits = new Map<Commit, Commit>()
    const topics = savedTopics
      .filter(({ name }) => !holdsPositions(name))
      .map(({ name, topicId, partitions }) => {
        const source = scene.topic(name, topicId)
        const endOffsets = partitions.map(({ endOffset }) => endOffset)
        scene.note(`backup ${id} has ${source} up to the offsets ${endOffsets}`)
        const group = { ...source.group, acknowledged: before.get(source)?.committedOffset ?? -1 }
        return new TopicModel(name, topicId, source.records.atCut(startedMs, endOffsets, commits), group)
      })
    return { id, topics }
  }
}
