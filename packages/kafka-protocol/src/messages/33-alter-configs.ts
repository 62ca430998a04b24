import { api, array, bool, type Infer, int8, int16, int32, string } from '../schema.ts'
import { configEntry } from './common-structs.ts'

/** Replaces whole configurations. See AlterConfigsRequest.json in Apache Kafka. */
export const alterConfigs = api(
  { key: 33, name: 'AlterConfigs', versions: [0, 2], flexibleFrom: 2 },
  {
    resources: array({
      resourceType: int8(),
      resourceName: string(),
      configs: array(configEntry),
    }),
    validateOnly: bool(),
  },
  {
    throttleTimeMs: int32(),
    responses: array({
      errorCode: int16(),
      errorMessage: string({ nullableSince: 0 }),
      resourceType: int8(),
      resourceName: string(),
    }),
  },
)
export type AlterConfigsRequest = Infer<typeof alterConfigs.request>
export type AlterConfigsResponse = Infer<typeof alterConfigs.response>
