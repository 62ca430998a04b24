import { apiVersions, encodeRequest, saslAuthenticate, saslHandshake } from '@vivarium/kafka-protocol'
import type { Chance } from '@vivarium/simulator'

const header = { correlationId: 7, clientId: 'fuzz' }
export const mechanisms = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const

/** Messages of the mechanisms, right and wrong, as the client sends them. */
export const saslMessages: readonly Buffer[] = [
  '\0anna\0right',
  'anna\0anna\0wrong',
  'n,,n=anna,r=fyko+d2lbbFgONRv9qkxdawL',
  'n,a=anna,n=an=2Cna=3D,r=abc,tokenauth=true',
  'c=biws,r=fyko+d2lbbFgONRv9qkxdawLserver,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=',
  'n,,\x01auth=Bearer eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhIn0.c2ln\x01\x01',
  `n,a=anna,\x01${'key=value\x01'.repeat(50)}auth=Bearer ${'a'.repeat(500)}\x01\x01`,
].map(text => Buffer.from(text))

/** A request that may come before authentication is complete, with its length. */
export function loginRequest(chance: Chance, authBytes: Buffer = chance.pick(saslMessages)): Buffer {
  switch (chance.below(6)) {
    case 0:
      return encodeRequest(apiVersions, chance.below(4), header, {
        clientSoftwareName: 'fuzz',
        clientSoftwareVersion: '1',
      })
    case 1:
    case 2:
      return encodeRequest(saslHandshake, chance.below(2), header, { mechanism: chance.pick(mechanisms) })
    default:
      return encodeRequest(saslAuthenticate, chance.below(3), header, { authBytes })
  }
}

/** A user's complete SASL exchange. */
export const rightLogin: readonly Buffer[] = [
  encodeRequest(saslHandshake, 1, header, { mechanism: 'PLAIN' }),
  encodeRequest(saslAuthenticate, 1, header, { authBytes: saslMessages[0]! }),
]
