import { apiVersions } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { everybody } from '../requests/permissions.ts'
import { answerVersions } from '../requests/versions.ts'

export const permission = everybody

/**
 * Lists the requests and versions that this broker supports. The list is derived from the handlers, so it is
 * always accurate.
 *
 *  v3   the client must send its software name (KIP-511); the response has the features of the cluster (KIP-584)
 *  v4   a feature's lowest level may be 0, which older clients cannot read (KAFKA-17011)
 */
export default handler(apiVersions, [0, 4], (request, { apiVersion }, broker) =>
  answerVersions(broker, request, apiVersion),
)
