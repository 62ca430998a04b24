import { api, array, bool, type Infer, int8, string } from '../schema.ts'
import { alterConfigs } from './33-alter-configs.ts'

/** Changes single keys of configurations. See IncrementalAlterConfigsRequest.json in Apache Kafka. */
export const incrementalAlterConfigs = api(
  { key: 44, name: 'IncrementalAlterConfigs', versions: [0, 1], flexibleFrom: 1 },
  {
    resources: array({
      resourceType: int8(),
      resourceName: string(),
      configs: array({
        name: string(),
        configOperation: int8(),
        value: string({ nullableSince: 0 }),
      }),
    }),
    validateOnly: bool(),
  },
  alterConfigs.response,
)
export type IncrementalAlterConfigsRequest = Infer<typeof incrementalAlterConfigs.request>
export type IncrementalAlterConfigsResponse = Infer<typeof incrementalAlterConfigs.response>
