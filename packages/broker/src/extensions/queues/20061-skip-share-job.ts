import { errorCode } from '@vivarium/kafka-protocol'
import { skipShareJob } from '@vivarium/kafka-protocol/internal'
import { handler } from '../../requests/handler.ts'
import type { Permission } from '../../requests/permissions.ts'
import { forOwnTools } from '../own-tool-requests.ts'
import { findJobs } from './find-jobs.ts'

/** The permissions of an offset reset, and Write on the dead-letter topic. */
export const permission: Permission = {
  needs: ['Read Group'],
  inHandler: ['Read Topic', 'Write Topic'],
  refuse: (_request, code) => ({ errorCode: code }),
}

export default forOwnTools(
  handler(skipShareJob, [0, 0], async (request, { client }, broker) => {
    const { groupId, topic, offset, deadLetterTopic } = request
    const { sharing } = broker
    if (!client.may('Read', 'Topic', topic)) return denied('Read', topic)
    if (deadLetterTopic !== null && !client.may('Write', 'Topic', deadLetterTopic))
      return denied('Write', deadLetterTopic)
    const found = await findJobs(broker, groupId, request)
    if (found === errorCode.GROUP_ID_NOT_FOUND)
      return { errorCode: found, errorMessage: 'The group has not read this partition.' }
    if (typeof found === 'number') return { errorCode: found }
    const shared = sharing.partitions.get(found.id)
    if (typeof shared === 'number') return { errorCode: shared }
    try {
      return await shared.skip(offset, deadLetterTopic)
    } finally {
      sharing.partitions.closeUnused(groupId, () => sharing.sessions.isUsed(groupId))
    }
  }),
)

function denied(operation: string, topic: string) {
  const errorMessage = `This needs the ACL ${operation} on the topic ${topic}.`
  return { errorCode: errorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage }
}
