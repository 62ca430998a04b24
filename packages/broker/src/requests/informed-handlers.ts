import {
  addPartitionsToTxn,
  apiVersions,
  produce,
  saslAuthenticate,
  saslHandshake,
} from '@vivarium/kafka-protocol'
import type { Handler, PipelinedHandler, RequestContext } from './handler.ts'
import { isBetweenBrokers } from './permissions.ts'

/**
 * The requests that are served without waiting for the cluster metadata. Produce is among them, so that a
 * producer learns immediately that this broker leads no partitions yet.
 */
const independent: ReadonlySet<number> = new Set([
  apiVersions.key,
  saslHandshake.key,
  saslAuthenticate.key,
  produce.key,
])

/** From this version on, only brokers send AddPartitionsToTxn. */
const firstVersionOfBrokers = 4

interface Replicating {
  readonly replicaId?: number
  readonly replicaState?: { readonly replicaId: number }
}

/**
 * Holds client requests until the broker has the cluster metadata. Requests from other brokers are served
 * immediately, because they may come from the controller, which sends that metadata.
 */
export function informed(handler: Handler | PipelinedHandler): Handler | PipelinedHandler {
  const { api, permission } = handler
  if ('begin' in handler || independent.has(api.key) || isBetweenBrokers(permission)) return handler
  const isOfBroker = (request: Replicating, { apiVersion }: RequestContext) =>
    Math.max(request.replicaId ?? -1, request.replicaState?.replicaId ?? -1) >= 0 ||
    (api.key === addPartitionsToTxn.key && apiVersion >= firstVersionOfBrokers)
  return {
    ...handler,
    handle(request, context, broker) {
      const { earlyRequests } = broker
      if (earlyRequests.isClusterKnown || isOfBroker(request as Replicating, context))
        return handler.handle(request, context, broker)
      // Leave the client's further requests unread in the socket, so that they do not use up the memory that
      // the controller's requests need.
      context.holdBack(true)
      return earlyRequests
        .wait(context.sizeBytes)
        .finally(() => context.holdBack(false))
        .then(() => handler.handle(request, context, broker))
    },
  }
}
