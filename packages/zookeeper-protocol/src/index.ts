export { anyone, creatorAcl, openAcl, readAcl } from './acls.ts'
export {
  addWatchMode,
  createMode,
  eventType,
  extensionOpCode,
  keeperState,
  opCode,
  operationNames,
  packetType,
  permission,
  specialXid,
  watcherType,
} from './codes.ts'
export {
  type Credentials,
  DigestClient,
  DigestError,
  DigestServer,
  type DigestService,
  type DigestStep,
  digestServices,
} from './digest-md5.ts'
export { type ErrorName, errorCode, errorName, ZooKeeperError } from './errors.ts'
export {
  boolean,
  buffer,
  decode,
  encode,
  type Fields,
  type Infer,
  int,
  interpreted,
  type JuteRecord,
  long,
  nullableString,
  nullableVector,
  record,
  type Shape,
  type Type,
  ustring,
  vector,
} from './jute.ts'
export { nameOf, parentOf, pathProblem } from './paths.ts'
export * from './records.ts'
export { firstSessionId, sessionPassword } from './sessions.ts'
export { counterOf, epochOf, formatZxid, zxidOf } from './zxid.ts'
