import assert from 'node:assert/strict'
import { MalformedBytesError } from '@vivarium/bytes'
import {
  decodeRequest,
  plainServer,
  type SaslServerExchange,
  ScramServer,
  UnsupportedVersionError,
} from '@vivarium/kafka-protocol'
import { Chance } from '@vivarium/simulator'
import { errors } from 'jose'
import { mutated } from '../../../test-support/src/fuzz/mutate.ts'
import type { Target, TargetKind } from '../../../test-support/src/fuzz/target.ts'
import { oauthServer } from '../../src/security/oauth-bearer.ts'
import { decoyCredential } from '../../src/security/scram-users.ts'
import { saslMessages } from './login-messages.ts'
import { recordedRequests } from './recorded-requests.ts'

const rules = {
  keys: () => Promise.reject(new errors.JWKSNoMatchingKey()),
  issuer: null,
  audiences: [],
  clockSkewSeconds: 0,
  userField: 'sub',
}
const credential = decoyCredential('SCRAM-SHA-256', 'anna', Buffer.from('secret'))

/** Starts a SASL exchange, and completes its first step half of the time. */
function exchange(chance: Chance): SaslServerExchange {
  const kind = chance.below(4)
  if (kind === 0) return plainServer(() => 'right')
  if (kind === 1) return oauthServer(rules, () => 0)
  const scram = new ScramServer({
    mechanism: 'SCRAM-SHA-256',
    nonce: 'server',
    credentialOf: user => ({ credential, user }),
  })
  if (kind === 2) scram.take(saslMessages[2]!)
  return scram
}

/** The functions that read requests and SASL messages, without a broker around them. */
export const decoders: TargetKind = {
  inputsPerSeed: 50_000,
  share: 0.5,
  slackBytes: 8 * 1024 * 1024,
  open: async (seed): Promise<Target> => {
    const chance = new Chance(seed)
    let isLogin = false
    return {
      input: () => {
        isLogin = chance.below(4) === 0
        const valid = isLogin ? saslMessages : recordedRequests
        return mutated(chance.pick(valid), chance, valid)
      },
      feed: async input => {
        if (isLogin) {
          const step = await exchange(chance).take(input)
          // One message in the list is a right password, and damage can leave it as it is.
          if (!('refused' in step) && step.user !== null) assert.match(String(input), /\0right$/)
          return
        }
        try {
          decodeRequest(input)
        } catch (error) {
          if (!(error instanceof MalformedBytesError || error instanceof UnsupportedVersionError)) throw error
        }
      },
      finish: async () => {},
    }
  },
}
