import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'

/**
 * The default value of the server setting `jute.maxbuffer`. A client has no way to query the configured
 * value.
 */
export const defaultMaxRequestBytes = 0xfffff

/** The xid and the opcode, which count towards the size of a request. */
export const requestHeaderBytes = 8

/**
 * After this many attempts, a retry loop concludes that the connection is lost because the request is too
 * large.
 */
export const maxOversizedAttempts = 3

/**
 * The connection broke during a request that exceeds the servers' default size limit. The error code is
 * CONNECTIONLOSS, because a server rejects an oversized request by closing the connection.
 */
export class OversizedRequestError extends ZooKeeperError {
  constructor(path: string | null, bytes: number, cause: Error | null) {
    super(errorCode.CONNECTIONLOSS, path, {
      detail: `the request has ${bytes} bytes, and servers close the connection if it is larger than their jute.maxbuffer, ${defaultMaxRequestBytes} bytes by default. Write less at once, or raise jute.maxbuffer on all servers and set the option maxRequestBytes to it`,
      ...(cause !== null && { cause }),
    })
  }
}
