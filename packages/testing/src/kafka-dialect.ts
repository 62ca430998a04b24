import {
  type Api,
  apis,
  decodeRequest,
  encodeResponse,
  errorCode,
  type Field,
  type Fields,
  UnsupportedVersionError,
} from '@vivarium/kafka-protocol'
import { type Dialect, type SeenRequest, unknownRequest } from './request-gate.ts'

const produceKey = 0

export const kafkaRequests: ReadonlySet<string> = new Set([...apis.values()].map(({ name }) => name))

export const kafkaErrors: ReadonlySet<string> = new Set(Object.keys(errorCode))

/** Decodes a Kafka client's requests, so that faults can be injected. */
export class KafkaDialect implements Dialect {
  client = ''

  read(frame: Buffer): SeenRequest {
    try {
      return this.#decode(frame)
    } catch (error) {
      // A client that is newer than the broker begins with an unknown version of ApiVersions (KIP-511).
      if (error instanceof UnsupportedVersionError) return unknownRequest
      throw error
    }
  }

  #decode(frame: Buffer): SeenRequest {
    const { api, apiVersion, correlationId, clientId, body } = decodeRequest(frame)
    this.client = clientId ?? ''
    const request = body as Struct
    return {
      name: api.name,
      isAnswered: api.key !== produceKey || request.acks !== 0,
      refusal: error => {
        const code = errorCode[error as keyof typeof errorCode]
        return Buffer.concat(encodeResponse(api, apiVersion, correlationId, refuse(api, request, code)))
      },
    }
  }

  isAnswer(): boolean {
    return true
  }
}

type Struct = Readonly<Record<string, unknown>>

/**
 * Builds a response that fails a whole request with an error code. Depending on the API, the code either
 * occurs once in the response, or is repeated for each topic, partition or group of the request.
 */
export function refuse(api: Api, request: Struct, code: number): Struct {
  return refuseStruct(api.response, request, code)
}

function refuseStruct(fields: Fields, asked: Struct, code: number): Struct {
  const response: Record<string, unknown> = {}
  let isRefusedInParts = false
  for (const [name, field] of Object.entries(fields)) {
    const parts = field.element?.fields
    if (parts === undefined) {
      const value = asked[name] ?? asked[otherNames[name] ?? '']
      if (value !== undefined && typeof value !== 'object') response[name] = value
    } else if ('errorCode' in parts || Object.values(parts).some(hasErrorCodes)) {
      response[name] = listFor(parts, asked).map(element => refuseStruct(parts, element, code))
      if ((response[name] as unknown[]).length > 0) isRefusedInParts = true
    }
  }
  if ('errorCode' in fields) response.errorCode = isRefusedInParts ? 0 : code
  return response
}

/** Fields that have different names in a request and in its response. */
const otherNames: Readonly<Record<string, string>> = {
  partitionIndex: 'partition',
  name: 'topic',
  groupId: 'name',
  key: 'name',
}

function hasErrorCodes(field: Field<unknown>): boolean {
  const parts = field.element?.fields
  return parts !== undefined && ('errorCode' in parts || Object.values(parts).some(hasErrorCodes))
}

/**
 * Finds the list in a request that corresponds to a list in the response. Chooses the request's first list of
 * structs. If the request has no such list, chooses its first list of names.
 */
function listFor(parts: Fields, asked: Struct): Struct[] {
  const lists = Object.values(asked).filter(value => Array.isArray(value) && value.length > 0) as unknown[][]
  const structs = lists.find(([first]) => typeof first === 'object' && !Buffer.isBuffer(first))
  if (structs !== undefined) return structs as Struct[]
  const own = Object.entries(parts).find(([name, { kind }]) => name !== 'errorCode' && kind !== 'array')?.[0]
  const names = lists.find(([first]) => typeof first === 'string' || typeof first === 'number') ?? []
  return own === undefined ? [] : names.map(name => ({ [own]: name, name }))
}
