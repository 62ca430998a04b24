export { epochRequestPath, maxRequestedEpoch, requestedEpoch } from './epoch-request.ts'
export {
  encodeFailoverQuestion,
  type FailoverTerms,
  failoverAnswer,
  failoverTerms,
  failoverXid,
  readFailoverQuestion,
} from './failover.ts'
export { permissionLetters, permissionsByLetter } from './permission-letters.ts'
export {
  describeSequence,
  highSequenceNumber,
  lastSequenceNumber,
  nextSequenceNumber,
  sequenceRemedy,
} from './sequence-numbers.ts'
