import { api, bytes, type Infer, int64 } from '../schema.ts'
import { renewDelegationToken } from './39-renew-delegation-token.ts'

/** Expires a delegation token. See ExpireDelegationTokenRequest.json in Apache Kafka. */
export const expireDelegationToken = api(
  { key: 40, name: 'ExpireDelegationToken', versions: [0, 2], flexibleFrom: 2 },
  {
    hmac: bytes(),
    expiryTimePeriodMs: int64(),
  },
  renewDelegationToken.response,
)
export type ExpireDelegationTokenRequest = Infer<typeof expireDelegationToken.request>
export type ExpireDelegationTokenResponse = Infer<typeof expireDelegationToken.response>
