export {
  encodeFailoverQuestion,
  type FailoverTerms,
  failoverAnswer,
  failoverTerms,
  failoverXid,
  readFailoverQuestion,
} from './failover.ts'
export {
  describeSequence,
  highSequenceNumber,
  lastSequenceNumber,
  nextSequenceNumber,
  sequenceRemedy,
} from './sequence-numbers.ts'
