import { errorCode } from '@vivarium/kafka-protocol'
import { topicNameProblem } from '../metadata/topic-names.ts'
import type { Service } from '../requests/handler.ts'
import type { TieredStorage } from '../tiering/tiered-storage.ts'

/** Announces a request only on brokers with tiered storage. Other clusters list no API key that Apache's clients do not know. */
export function withTieredStorage(service: Service): Service {
  return { ...service, isAnnounced: ({ settings }) => settings.remoteStore !== null }
}

/** Returns the response if a request about this topic in remote storage cannot be served. The name becomes part of a path. */
export function refusalOfRemoteRequest(
  tiered: TieredStorage | null,
  topic: string,
): { errorCode: number; errorMessage: string } | null {
  if (tiered === null)
    return { errorCode: errorCode.INVALID_REQUEST, errorMessage: 'Tiered storage is off on this broker' }
  const problem = topicNameProblem(topic)
  return problem === null ? null : { errorCode: errorCode.INVALID_TOPIC_EXCEPTION, errorMessage: problem }
}
