import { errorCode, MultiError, ZooKeeperError } from '@vivarium/zookeeper-client'

/** A command failed. The message is for the user. */
export class ShellError extends Error {
  override name = 'ShellError'
}

/** A command line is invalid. The shell prints the message and the command's usage. */
export class UsageError extends Error {
  override name = 'UsageError'
}

/** Returns the text that Apache's zkCli prints for an error, because scripts look for it. */
export function messageOf(error: unknown): string {
  if (!(error instanceof ZooKeeperError) || error instanceof MultiError) return (error as Error).message
  if (error.code in aboutPaths) return `${aboutPaths[error.code]} ${error.path ?? ''}`
  const about = error.path === null ? '' : ` for ${error.path}`
  const why = error.cause instanceof Error ? ` (${error.cause.message})` : ''
  return `KeeperErrorCode = ${names[error.code] ?? `Unknown error ${error.code}`}${about}${why}`
}

/** Resolves to the result of a request, or to null if the request fails because the znode does not exist. */
export function unlessMissing<T>(request: Promise<T>): Promise<T | null> {
  return request.catch(error => {
    if (error instanceof ZooKeeperError && error.code === errorCode.NONODE) return null
    throw error
  })
}

const aboutPaths: Readonly<Record<number, string>> = {
  [errorCode.NONODE]: 'Node does not exist:',
  [errorCode.NODEEXISTS]: 'Node already exists:',
  [errorCode.NOTEMPTY]: 'Node not empty:',
  [errorCode.NOCHILDRENFOREPHEMERALS]: 'Ephemerals cannot have children:',
  [errorCode.NOAUTH]: 'Insufficient permission :',
  [errorCode.BADVERSION]: 'version No is not valid :',
}

/** The names in Apache's KeeperException. */
const names: Readonly<Record<number, string>> = {
  [errorCode.SYSTEMERROR]: 'SystemError',
  [errorCode.RUNTIMEINCONSISTENCY]: 'RuntimeInconsistency',
  [errorCode.DATAINCONSISTENCY]: 'DataInconsistency',
  [errorCode.CONNECTIONLOSS]: 'ConnectionLoss',
  [errorCode.MARSHALLINGERROR]: 'MarshallingError',
  [errorCode.UNIMPLEMENTED]: 'Unimplemented',
  [errorCode.OPERATIONTIMEOUT]: 'OperationTimeout',
  [errorCode.BADARGUMENTS]: 'BadArguments',
  [errorCode.NEWCONFIGNOQUORUM]: 'NewConfigNoQuorum',
  [errorCode.RECONFIGINPROGRESS]: 'ReconfigInProgress',
  [errorCode.APIERROR]: 'APIError',
  [errorCode.SESSIONEXPIRED]: 'Session expired',
  [errorCode.INVALIDACL]: 'InvalidACL',
  [errorCode.AUTHFAILED]: 'AuthFailed',
  [errorCode.SESSIONMOVED]: 'Session moved',
  [errorCode.NOTREADONLY]: 'Not a read-only call',
  [errorCode.EPHEMERALONLOCALSESSION]: 'Ephemeral node on local session',
  [errorCode.NOWATCHER]: 'No such watcher',
  [errorCode.RECONFIGDISABLED]: 'Reconfig is disabled',
  [errorCode.SESSIONCLOSEDREQUIRESASLAUTH]: 'Session closed because client failed to authenticate',
  [errorCode.QUOTAEXCEEDED]: 'Quota has exceeded',
  [errorCode.THROTTLEDOP]: 'Op throttled due to high load',
}
