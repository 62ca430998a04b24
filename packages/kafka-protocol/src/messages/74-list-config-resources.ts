import { api, array, type Infer, int8, int16, int32, string } from '../schema.ts'

/**
 * Lists resources that can have a configuration (KIP-1142). See ListConfigResourcesRequest.json in Apache
 * Kafka. Apache's brokers support this request only in KRaft mode.
 */
export const listConfigResources = api(
  { key: 74, name: 'ListConfigResources', versions: [0, 1], flexibleFrom: 0 },
  {
    resourceTypes: array(int8(), { since: 1 }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16(),
    configResources: array({
      resourceName: string(),
      resourceType: int8({ since: 1, default: 16, ignorable: true }),
    }),
  },
)
export type ListConfigResourcesRequest = Infer<typeof listConfigResources.request>
export type ListConfigResourcesResponse = Infer<typeof listConfigResources.response>
